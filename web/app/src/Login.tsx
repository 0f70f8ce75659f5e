import { register, RookeryError } from "@rookery/client";
import type { InputHTMLAttributes } from "preact";
import { useEffect, useId, useState } from "preact/hooks";
import { isUserId } from "../../client/src/internal";
import { linkDevice, loadEncryption, type Enter } from "./login/link";
import { appUrl, logo, site } from "./site";
import { navigate, route } from "./state/navigation";
import { noteCreated } from "./state/requests";
import { noticeKey, returningUser } from "./state/session";
import { describeError } from "./text/errors";
import { language, languages, t } from "./text/language";
import { plainCode } from "./text/typed";
import { chooseLanguage } from "./ui/chooseLanguage";

function explain(error: unknown, invited: boolean): string {
  if (!(error instanceof RookeryError)) return describeError(error);
  if (error.reason === "invite_required") return invited ? t("This invitation is not valid. It may be used up or expired.") : t("This server needs an invitation.");
  if (error.code === "already_exists") return t("This username is taken.");
  if (error.code === "unauthenticated" && error.reason !== "banned") return t("The username or the password is wrong.");
  return describeError(error);
}

function Field({ label, hint, ...input }: { label: string; hint?: string } & InputHTMLAttributes<HTMLInputElement>) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <input id={id} dir="auto" aria-describedby={hint && `${id}-hint`} {...input} />
      {hint && (
        <span id={`${id}-hint`} class="hint">
          {hint}
        </span>
      )}
    </div>
  );
}

/** Logs in or registers. The address `#/register/CODE` brings an invitation. */
export function Login({ enter }: { enter: Enter }) {
  const link = /^\/register(?:\/(.*))?$/.exec(route.value);
  const [chosen, setRegistering] = useState<boolean>();
  const registering = chosen ?? link !== null;
  const [asksFor, setAsksFor] = useState<"invite" | "proof">();
  const [returning] = useState(returningUser);
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState(() => sessionStorage.getItem(noticeKey) ?? "");
  useEffect(() => sessionStorage.removeItem(noticeKey), []);

  async function submit(form: HTMLFormElement): Promise<void> {
    const data = new FormData(form);
    const field = (name: string) => (data.get(name) as string | null) ?? "";
    const [user, password, invite] = [plainCode(field("user")), field("password"), plainCode(field("invite"))];
    if (!isUserId(user)) return setError(t("A username has up to 64 letters (A to Z), digits and + - _ . @, and does not start with g_."));
    setError("");
    setBusy(true);
    let isCreated = false;
    try {
      if (registering) {
        await loadEncryption();
        await register({ url: appUrl, user, password, name: field("name").trim(), invite: invite || undefined, proof: plainCode(field("proof")) || undefined });
        isCreated = true;
        noteCreated(user);
      }
      await linkDevice(enter, { user, password });
      if (link) navigate("");
    } catch (error) {
      if (isCreated) setRegistering(false); // only the login needs to be retried
      if (error instanceof RookeryError && error.reason === "invite_required") setAsksFor("invite");
      if (error instanceof RookeryError && error.reason === "registration_refused") setAsksFor("proof");
      setError(explain(error, invite !== ""));
    } finally {
      setBusy(false);
    }
  }

  return (
    <main class="login">
      <form
        class="login-card stack"
        onInput={() => void loadEncryption().catch(() => undefined)} // `submit` reports a failure
        onSubmit={(event) => {
          event.preventDefault();
          if (!busy) void submit(event.currentTarget);
        }}
      >
        <img src={logo} alt="" width={56} height={56} />
        <h1>{registering ? t("Create your account") : t("Log in to {app}", { app: site.name })}</h1>
        {/^\/(join|user)\//.test(route.value) && <p class="muted">{t("Log in or create an account to accept your invitation.")}</p>}
        {route.value.startsWith("/approve/") && <p class="muted">{t("Open this link on a device that is approved already.")}</p>}
        <Field key="user" label={t("Username")} name="user" defaultValue={returning} readOnly={returning !== undefined} hint={registering ? t("Others find you by this name.") : undefined} required autofocus autocomplete="username" autocapitalize="none" spellcheck={false} />
        {registering && <Field key="name" label={t("Display name")} name="name" hint={t("Optional. Shown in chats.")} autocomplete="name" />}
        <Field
          key="password"
          label={t("Password")}
          name="password"
          type="password"
          hint={registering ? t("At least 8 characters.") : undefined}
          required
          minLength={registering ? 8 : 1}
          autocomplete={registering ? "new-password" : "current-password"}
        />
        {registering && (asksFor === "invite" || link?.[1]) && <Field key="invite" label={t("Invitation link or code")} name="invite" hint={t("The server's operator makes one with the command {command}.", { command: "rookery ctl invite" })} defaultValue={link?.[1]} required autocomplete="off" />}
        {registering && asksFor === "proof" && <Field key="proof" label={t("Verification code")} name="proof" autocomplete="one-time-code" />}
        {error && (
          <p class="error-text" role="alert">
            {error}
          </p>
        )}
        <button class="button primary" aria-disabled={busy}>
          {busy && <span class="spinner" />}
          {registering ? t("Create account") : t("Log in")}
        </button>
        <p class="muted">
          {registering ? t("Already have an account?") : t("New here?")}{" "}
          <button
            type="button"
            class="link-button"
            onClick={() => {
              setRegistering(!registering);
              setError("");
            }}
          >
            {registering ? t("Log in instead") : t("Create an account")}
          </button>
        </p>
        <button type="button" class="link-button" onClick={chooseLanguage}>{t("Language: {name}", { name: languages[language] })}</button>
      </form>
    </main>
  );
}
