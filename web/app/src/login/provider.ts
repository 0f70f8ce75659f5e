// OpenID Connect's code flow, as a public client with PKCE (RFC 7636). The provider's tokens are never stored.
import { appUrl, scoped, type Provider } from "../site";
import { navigate, route } from "../state/navigation";
import { t } from "../text/language";

const attemptKey = scoped("rookery.attempt");
/** Outlasts a logout. The provider's session does too, and must not let the next person in unasked. */
const usedKey = scoped("rookery.providerUsed");

/** What the tab keeps while it is at the provider. */
interface Attempt {
  purpose: "login" | "delete";
  state: string;
  nonce: string;
  verifier: string;
  tokenEndpoint: string;
  userInfoEndpoint?: string;
  /** It may hold an invitation, which the provider must not see. */
  route: string;
}

interface Answer {
  attempt?: Attempt;
  query: URLSearchParams;
}

const encode = (bytes: Uint8Array) => btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
const random = () => encode(crypto.getRandomValues(new Uint8Array(32)));
const notSetUp = () => new Error(t("The company login is not set up for this app. Ask the server's operator."));
const stale = () => new Error(t("This login was not started in this tab, or was used already. Try again."));
const refused = (reason: string) => new Error(t("Your company's login service has refused: {reason}", { reason }));

async function ask(url: string, init?: RequestInit): Promise<Record<string, string | undefined>> {
  try {
    return (await (await fetch(url, { ...init, credentials: "omit", signal: AbortSignal.timeout(20_000) })).json()) as Record<string, string>;
  } catch (cause) {
    throw new Error(t("Your company's login service cannot be reached. Try again, or ask the server's operator."), { cause });
  }
}

/** Leaves the app for the provider, which sends the browser back with an answer. */
export async function visit({ issuer, clientId, parameters }: Provider, purpose: Attempt["purpose"]): Promise<void> {
  if (!isSecureContext) throw new Error(t("The company login needs HTTPS. Ask the operator of this server to turn it on."));
  if (!clientId || !/^https?:\/\//.test(issuer)) throw notSetUp();
  const found = await ask(`${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`);
  if (found["issuer"] !== issuer || !found["token_endpoint"] || !found["authorization_endpoint"]?.startsWith(new URL(issuer).protocol)) throw notSetUp();
  const attempt: Attempt = {
    purpose, state: random(), nonce: random(), verifier: random(), route: route.value,
    tokenEndpoint: found["token_endpoint"], userInfoEndpoint: found["userinfo_endpoint"],
  };
  const url = new URL(found["authorization_endpoint"]);
  const query = {
    scope: "openid profile",
    ...Object.fromEntries(new URLSearchParams(parameters)),
    ...((purpose === "delete" || localStorage.getItem(usedKey) !== null) && { prompt: "login" }),
    response_type: "code",
    client_id: clientId,
    redirect_uri: `${appUrl}/`,
    state: attempt.state,
    nonce: attempt.nonce,
    code_challenge: encode(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier)))),
    code_challenge_method: "S256",
  };
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  sessionStorage.setItem(attemptKey, JSON.stringify(attempt));
  location.assign(url);
}

/** Takes the provider's answer out of the address, and returns to where the user was. */
export function takeAnswer(): Answer | undefined {
  const query = new URLSearchParams(location.search);
  if (!query.has("state")) return undefined;
  history.replaceState(null, "", location.pathname);
  const attempt = JSON.parse(sessionStorage.getItem(attemptKey) ?? "null") as Attempt | null;
  sessionStorage.removeItem(attemptKey);
  navigate(attempt?.route ?? "");
  return { query, attempt: attempt?.state === query.get("state") ? attempt : undefined };
}

/** Exchanges the answer's code for a token, which the server verifies. */
export async function redeem(provider: Provider, { attempt, query }: Answer): Promise<{ issuerToken: string; findName: () => Promise<string | undefined> }> {
  if (!attempt || (query.get("iss") ?? provider.issuer) !== provider.issuer) throw stale();
  const code = query.get("code");
  if (!code) throw refused(query.get("error_description") ?? query.get("error") ?? "");
  const body = new URLSearchParams({ grant_type: "authorization_code", code, client_id: provider.clientId, redirect_uri: `${appUrl}/`, code_verifier: attempt.verifier });
  const resource = new URLSearchParams(provider.parameters).get("resource");
  if (resource) body.set("resource", resource); // RFC 8707 has it in both requests
  const tokens = await ask(attempt.tokenEndpoint, { method: "POST", body });
  if (tokens["error"]) throw refused(tokens["error_description"] ?? tokens["error"]);
  const [issuerToken, payload] = [tokens[provider.idToken ? "id_token" : "access_token"], tokens["id_token"]?.split(".")[1]];
  if (!issuerToken || !payload) throw notSetUp();
  const bytes = Uint8Array.from(atob(payload.replaceAll("-", "+").replaceAll("_", "/")), (c) => c.charCodeAt(0));
  const { nonce, sub, name } = JSON.parse(new TextDecoder().decode(bytes)) as { nonce?: string; sub?: string; name?: string };
  if (nonce !== attempt.nonce) throw stale();
  localStorage.setItem(usedKey, "yes");
  // A provider may keep the profile out of the ID token (OpenID Connect Core, 5.4).
  const findName = async () => {
    const [url, token] = [attempt.userInfoEndpoint, tokens["access_token"]];
    if (name || !url || !token || new URL(url).origin !== new URL(provider.issuer).origin) return name;
    const profile = await ask(url, { headers: { Authorization: `Bearer ${token}` } });
    return profile["sub"] === sub ? profile["name"] : undefined;
  };
  return { issuerToken, findName };
}
