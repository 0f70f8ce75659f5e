// Ends the session at the provider (OpenID Connect RP-Initiated Logout), if the user asks for that.
import { appUrl, scoped, type Provider } from "../site";
import { accountPrefix } from "../state/session";
import { withQuery } from "./discovery";

/** Holds an ID token that the server does not accept. Okta logs nobody out without one. */
const hintKey = `${accountPrefix}logoutHint`;
/** Holds, in sessionStorage, where the login page should go on to. */
const nextKey = scoped("rookery.providerLogout");

/** A token that the server accepts is never stored: it would link an unlinked browser again. */
export function keepLogoutHint(provider: Provider, idToken: string): void {
  if (!provider.idToken) localStorage.setItem(hintKey, idToken);
}

/** Runs the app's own logout, whose reload lets `continueLogout` go on. Back then finds no chats in the old page. */
export async function withProviderLogout(provider: Provider, endpoint: string, logout: () => Promise<void>) {
  const hint = localStorage.getItem(hintKey);
  sessionStorage.setItem(nextKey, withQuery(endpoint, {
    client_id: provider.clientId,
    post_logout_redirect_uri: `${appUrl}/`,
    logout_uri: `${appUrl}/`, // Cognito's name for the same
    ...(hint && { id_token_hint: hint }),
  }));
  try {
    await logout();
  } catch (error) {
    sessionStorage.removeItem(nextKey);
    throw error;
  }
}

/** Leaves for the provider's logout, if one is due. The provider sends the browser back. */
export function continueLogout(): void {
  const next = sessionStorage.getItem(nextKey);
  if (!next) return;
  sessionStorage.removeItem(nextKey);
  location.assign(next);
}
