import { useEffect, useState } from "preact/hooks";
import { logo, site, type Provider } from "../site";
import { route } from "../state/navigation";
import { refreshProfile } from "../state/people";
import { client, me, noticeKey } from "../state/session";
import { describeError } from "../text/errors";
import { language, languages, t } from "../text/language";
import { chooseLanguage } from "../ui/chooseLanguage";
import { linkDevice, type Enter } from "./link";
import { redeem, takeAnswer, visit } from "./provider";
import { continueLogout, keepLogoutHint } from "./providerLogout";

/** A provider's user id is often a random string, so an account without a name takes the provider's. */
async function adoptName(name: string): Promise<void> {
  if ((await client().account.profile()).name) return;
  await client().account.update({ name });
  await refreshProfile(me());
}

export function CompanyLogin({ provider, enter }: { provider: Provider; enter: Enter }) {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState(() => sessionStorage.getItem(noticeKey) ?? "");
  const run = (work: Promise<void>) => {
    setError("");
    setBusy(true);
    work.catch((thrown: unknown) => setError(describeError(thrown))).finally(() => setBusy(false));
  };
  useEffect(() => {
    sessionStorage.removeItem(noticeKey);
    continueLogout();
    const answer = takeAnswer();
    if (!answer || answer.attempt?.purpose === "delete") return;
    run(redeem(provider, answer).then(async ({ issuerToken, idToken, findName }) => {
      if (!(await linkDevice(enter, { issuerToken }))) return;
      keepLogoutHint(provider, idToken);
      const name = await findName().catch(() => undefined);
      if (name) await adoptName(name).catch(() => undefined); // the operator may forbid it
    }));
  }, []);
  return (
    <main class="login">
      <div class="login-card stack">
        <img src={logo} alt="" width={56} height={56} />
        <h1>{t("Log in to {app}", { app: site.name })}</h1>
        <p class="muted">{route.value.startsWith("/join/") ? t("Log in with your company account to accept your invitation.") : t("Use your company account.")}</p>
        {error && <p class="error-text" role="alert">{error}</p>}
        <button type="button" class="button primary" aria-disabled={busy} onClick={() => busy || run(visit(provider, "login"))}>
          {busy && <span class="spinner" />}
          {t("Log in")}
        </button>
        <button type="button" class="link-button" onClick={chooseLanguage}>{t("Language: {name}", { name: languages[language] })}</button>
      </div>
    </main>
  );
}
