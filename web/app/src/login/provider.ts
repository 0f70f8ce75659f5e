// OpenID Connect's code flow with PKCE (RFC 7636). A token that the server accepts is never stored.
import { appUrl, scoped, type Provider } from "../site";
import { navigate, route } from "../state/navigation";
import { askAgainKey } from "../state/session";
import { t } from "../text/language";
import { ask, discover, isAtIssuer, notSetUp, unreachable, withQuery, type Fields } from "./discovery";
import { asksForPassword, freshLogin, isEarlierLogin, withoutSlash } from "./prompt";

const attemptKey = scoped("rookery.attempt");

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
  /** When the tab left, if it told the provider to ask again. */
  askedAt?: number;
}

interface Answer {
  attempt?: Attempt;
  query: URLSearchParams;
}

const encode = (bytes: Uint8Array) => btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
const random = () => encode(crypto.getRandomValues(new Uint8Array(32)));
const wasUsed = () => localStorage.getItem(askAgainKey) !== null;
const stale = () => new Error(t("This login was not started in this tab, or was used already. Try again."));
const refused = (reason: string) => new Error(t("Your company's login service has refused: {reason}", { reason }));

/** Leaves the app for the provider, which sends the browser back with an answer. */
export async function visit(provider: Provider, purpose: Attempt["purpose"]): Promise<void> {
  if (!isSecureContext) throw new Error(t("The company login needs HTTPS. Ask the operator of this server to turn it on."));
  const endpoints = await discover(provider);
  const asksAgain = purpose === "delete" || wasUsed();
  const attempt: Attempt = {
    purpose, state: random(), nonce: random(), verifier: random(), route: route.value,
    tokenEndpoint: endpoints.token, userInfoEndpoint: endpoints.userInfo, askedAt: asksAgain ? Date.now() : undefined,
  };

  const query = {
    scope: "openid profile",
    ...Object.fromEntries(new URLSearchParams(provider.parameters)),
    ...(asksAgain && freshLogin(provider.issuer)),
    response_type: "code",
    client_id: provider.clientId,
    redirect_uri: `${appUrl}/`,
    state: attempt.state,
    nonce: attempt.nonce,
    code_challenge: encode(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier)))),
    code_challenge_method: "S256",
  };
  sessionStorage.setItem(attemptKey, JSON.stringify(attempt));
  location.assign(withQuery(endpoints.authorization, query));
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

interface Tokens {
  idToken?: string;
  accessToken?: string;
}

async function redeemAtProvider(provider: Provider, attempt: Attempt, code: string): Promise<Tokens> {
  const body = new URLSearchParams({
    grant_type: "authorization_code", code, client_id: provider.clientId,
    redirect_uri: `${appUrl}/`, code_verifier: attempt.verifier,
  });
  const resource = new URLSearchParams(provider.parameters).get("resource");
  if (resource) body.set("resource", resource); // RFC 8707 has it in both requests

  const tokens = await ask(attempt.tokenEndpoint, { method: "POST", body });
  if (tokens["error"]) throw refused(tokens["error_description"] ?? tokens["error"]);
  return { idToken: tokens["id_token"], accessToken: tokens["access_token"] };
}

async function redeemAtNode(attempt: Attempt, code: string): Promise<Tokens> {
  const answer = await ask(`${appUrl}/v1/issuer/tokens`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ code, codeVerifier: attempt.verifier, redirectUri: `${appUrl}/` }),
  });
  switch (answer["code"]) {
    case undefined:
      return answer;
    case "permission_denied":
      throw refused(answer["detail"] ?? "");
    case "not_found":
      throw notSetUp();
    default:
      throw unreachable(answer);
  }
}

interface Login {
  /** The token that the server takes. */
  issuerToken: string;
  idToken: string;
  findName: () => Promise<string | undefined>;
}

/** Exchanges the answer's code for a token, which the server verifies. */
export async function redeem(provider: Provider, { attempt, query }: Answer): Promise<Login> {
  if (!attempt || withoutSlash(query.get("iss") ?? provider.issuer) !== withoutSlash(provider.issuer)) throw stale();
  // This tab has waited at the provider while someone logged in and out in another.
  if (wasUsed() && !attempt.askedAt) throw stale();
  const code = query.get("code");
  if (!code) throw refused(query.get("error_description") ?? query.get("error") ?? "");

  // The browser redeems the code where it can, because Entra ID takes a public client's code only from a browser.
  const direct = !provider.hasSecret && isAtIssuer(provider, attempt.tokenEndpoint);
  const tokens = await (direct ? redeemAtProvider(provider, attempt, code) : redeemAtNode(attempt, code));
  const { idToken, accessToken } = tokens;
  const [issuerToken, payload] = [provider.idToken ? idToken : accessToken, idToken?.split(".")[1]];
  if (!issuerToken || !idToken || !payload) throw notSetUp();

  const bytes = Uint8Array.from(atob(payload.replaceAll("-", "+").replaceAll("_", "/")), (c) => c.charCodeAt(0));
  const { nonce, sub, name, iat, auth_time } = JSON.parse(new TextDecoder().decode(bytes)) as Fields;
  if (nonce !== attempt.nonce) throw stale();
  if (attempt.askedAt && asksForPassword(provider.issuer) && isEarlierLogin({ iat, auth_time }, Date.now() - attempt.askedAt)) {
    throw new Error(t("Your company's login service did not ask for a password. Log out there, and try again."));
  }

  // A provider may keep the profile out of the ID token (OpenID Connect Core, 5.4).
  const findName = async () => {
    const url = attempt.userInfoEndpoint;
    if (name || !url || !accessToken || !isAtIssuer(provider, url)) return name;
    const profile = await ask(url, { headers: { Authorization: `Bearer ${accessToken}` } });
    return profile["sub"] === sub ? profile["name"] : undefined;
  };
  return { issuerToken, idToken, findName };
}
