// Reads from the provider. The page's Content-Security-Policy allows only the issuer's origin.
import type { Provider } from "../site";
import { t } from "../text/language";
import { withoutSlash } from "./prompt";

export const notSetUp = () => new Error(t("The company login is not set up for this app. Ask the server's operator."));
export const unreachable = (cause: unknown) =>
  new Error(t("Your company's login service cannot be reached. Try again, or ask the server's operator."), { cause });

export type Fields = Record<string, string | undefined>;

export async function ask(url: string, init?: RequestInit): Promise<Fields> {
  const options: RequestInit = { credentials: "omit", signal: AbortSignal.timeout(20_000) };
  try {
    return (await (await fetch(url, { ...init, ...options })).json()) as Fields;
  } catch (cause) {
    // A browser reports missing CORS headers as a network failure. A request whose response it hides needs none.
    const mayBeCors = cause instanceof TypeError && new URL(url).origin !== location.origin;
    const answers = mayBeCors && (await fetch(url, { mode: "no-cors", ...options }).then(() => true, () => false));
    if (!answers) throw unreachable(cause);
    const values = { url, origin: location.origin };
    throw new Error(t("This app may not read {url}. The server's operator must check that address, and allow {origin} for CORS at your company's login service.", values), { cause });
  }
}

export function isAtIssuer({ issuer }: Provider, url: string): boolean {
  return new URL(url).origin === new URL(issuer).origin;
}

interface Endpoints {
  authorization: string;
  token: string;
  userInfo?: string;
  endSession?: string;
}

export async function discover({ issuer, clientId }: Provider): Promise<Endpoints> {
  if (!clientId || !/^https?:\/\//.test(issuer)) throw notSetUp();
  const found = await ask(`${withoutSlash(issuer)}/.well-known/openid-configuration`);
  const named = found["issuer"];
  if (named && withoutSlash(named) !== withoutSlash(issuer)) {
    throw new Error(t("Your company's login service calls itself {named}, but the server's setting issuer is {issuer}. Ask the server's operator.", { named, issuer }));
  }

  // The browser goes to these pages, so they must not be scripts, or less secure than the issuer.
  const page = (name: string) => (found[name]?.startsWith(new URL(issuer).protocol) ? found[name] : undefined);
  const [authorization, token] = [page("authorization_endpoint"), found["token_endpoint"]];
  if (!named || !authorization || !token) throw notSetUp();
  return { authorization, token, userInfo: found["userinfo_endpoint"], endSession: page("end_session_endpoint") };
}

export function withQuery(endpoint: string, query: Record<string, string>): string {
  const url = new URL(endpoint);
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  return url.href;
}
