// The building blocks of the panels.
import type { ComponentChildren, InputHTMLAttributes } from "preact";
import { useEffect, useId, useState } from "preact/hooks";
import { nameOf } from "../state/people";
import { client, me, online } from "../state/session";
import { describeError } from "../text/errors";
import { t } from "../text/language";
import { Avatar } from "../ui/Avatar";
import { Icon, type IconName } from "../ui/Icon";
import { Empty, Spinner } from "../ui/Panel";
import { toast, toastError } from "../ui/toast";
import "./panels.css";

export interface Loaded<T> {
  value?: T;
  error?: string;
  reload: () => void;
}

/** Fetches a value, again when an input changes or the connection returns. The old value stays meanwhile. */
export function useLoad<T>(load: () => Promise<T>, inputs: unknown[] = []): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, "reload">>({});
  const [round, setRound] = useState(0);
  useEffect(() => {
    let wanted = true;
    load().then(
      (value) => wanted && setState({ value }),
      (error: unknown) => wanted && setState((old) => ({ ...old, error: describeError(error) })),
    );
    return () => {
      wanted = false;
    };
  }, [round, online.value, ...inputs]);
  return { ...state, reload: () => setRound((n) => n + 1) };
}

/** Stands in for a value that is loading or has failed to load. */
export function Pending({ of }: { of: Loaded<unknown> }) {
  if (of.value !== undefined) return null;
  if (!of.error) return <div class="empty"><Spinner /></div>;
  return (
    <Empty icon="alert" title={t("This did not load")}>
      <p role="alert">{of.error}</p>
      <button type="button" class="button" onClick={of.reload}>{t("Try again")}</button>
    </Empty>
  );
}

interface FormProps {
  action: string;
  /** Its failure is shown in the form. */
  submit: (field: (name: string) => string) => Promise<void>;
  children?: ComponentChildren;
  disabled?: boolean;
  danger?: boolean;
  class?: string;
}

export function Form({ action, submit, children, disabled, danger, class: extra = "" }: FormProps) {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  const run = (form: HTMLFormElement) => {
    const data = new FormData(form);
    setBusy(true);
    setError("");
    submit((name) => (data.get(name) as string | null) ?? "")
      .catch((thrown: unknown) => setError(describeError(thrown)))
      .finally(() => setBusy(false));
  };
  return (
    <form
      class={`stack ${extra}`}
      onSubmit={(event) => {
        event.preventDefault();
        if (!busy) run(event.currentTarget);
      }}
    >
      {children}
      {error && <p class="error-text" role="alert">{error}</p>}
      <div class="actions">
        <button type="submit" class={danger ? "button danger" : "button primary"} disabled={disabled}>
          {busy && <Spinner label={t("Working")} />}
          {action}
        </button>
      </div>
    </form>
  );
}

/** `maxBytes` is the server's limit, which counts UTF-8 and not characters. */
export function Field({ label, maxBytes, ...input }: { label: string; maxBytes?: number } & InputHTMLAttributes<HTMLInputElement>) {
  const check = (field: HTMLInputElement) => {
    field.setCustomValidity(maxBytes && new Blob([field.value]).size > maxBytes ? t("This is too long. Please shorten it.") : "");
  };
  return (
    <label class="field">
      {label}
      <input dir="auto" autocomplete="off" {...input} onInput={(event) => check(event.currentTarget)} />
    </label>
  );
}

export function Check({ label, name, checked }: { label: string; name: string; checked?: boolean }) {
  return (
    <label class="choice">
      <input type="checkbox" name={name} defaultChecked={checked} />
      {label}
    </label>
  );
}

export function Choices<T extends string>(props: { legend: string; value: T; options: Record<T, string>; choose: (value: T) => void }) {
  const name = useId();
  return (
    <fieldset class="choices">
      <legend>{props.legend}</legend>
      {(Object.keys(props.options) as T[]).map((option) => (
        <label key={option} class="choice">
          <input type="radio" name={name} checked={option === props.value} onChange={() => props.choose(option)} />
          {props.options[option]}
        </label>
      ))}
    </fieldset>
  );
}

export function ActionRow({ icon, label, hint, danger, run }: { icon: IconName; label: string; hint?: string; danger?: boolean; run: () => void }) {
  return (
    <button type="button" class={danger ? "row danger" : "row"} onClick={run}>
      <span class="row-icon"><Icon name={icon} /></span>
      <span class="row-text">
        {label}
        {hint && <span class="hint">{hint}</span>}
      </span>
    </button>
  );
}

/** Shows the user id too, because anyone can choose any name. */
export function Person({ user, hint = user }: { user: string; hint?: string }) {
  return (
    <>
      <Avatar id={user} size={40} />
      <span class="row-text">
        <bdi class="ellipsis">{user === me() ? t("You") : nameOf(user)}</bdi>
        <span class="hint ellipsis">{hint}</span>
      </span>
    </>
  );
}

const PAGE = 50;

/** By default, pressing Enter on a checkbox would submit the form with the people who are ticked so far. */
function ignoreEnterOnCheckbox(event: KeyboardEvent): void {
  if (event.key === "Enter" && event.target instanceof HTMLInputElement) event.preventDefault();
}

/** Shows a long list in steps, because each row fetches a profile. */
export function LongList<T>({ label, items, row }: { label: string; items: T[]; row: (item: T) => ComponentChildren }) {
  const [shown, setShown] = useState(PAGE);
  if (items.length === 0) return null;
  return (
    <ul class="rows people" aria-label={label} onKeyDown={ignoreEnterOnCheckbox}>
      {items.slice(0, shown).map(row)}
      {items.length > shown && <li><ActionRow icon="down" label={t("Show more ({count})", { count: items.length - shown })} run={() => setShown(shown + PAGE)} /></li>}
    </ul>
  );
}

export function FileButton({ label, accept, icon, choose }: { label: string; accept: string; icon: IconName; choose: (file: File) => void }) {
  return (
    <label class="button file-button">
      <Icon name={icon} size={18} />
      {label}
      <input
        type="file" class="visually-hidden" accept={accept}
        onChange={({ currentTarget: input }) => {
          const file = input.files?.[0];
          input.value = "";
          if (file) choose(file);
        }}
      />
    </label>
  );
}

/** The picture of a user or a group. `save` gets a media id, or "" to remove it. */
export function PictureEditor({ id, present, save }: { id: string; present: boolean; save: (picture: string) => Promise<void> }) {
  const [busy, setBusy] = useState(false);
  const run = (work: Promise<void>) => {
    setBusy(true);
    work.catch(toastError).finally(() => setBusy(false));
  };
  return (
    <>
      <Avatar id={id} size={112} />
      <div class="actions">
        {busy ? (
          <span class="button"><Spinner label={t("Saving the picture")} /></span>
        ) : (
          <FileButton label={present ? t("Change picture") : t("Add picture")} icon="camera" accept="image/*" choose={(file) => run(client().media.uploadPicture(file).then(save))} />
        )}
        {present && !busy && <button type="button" class="button" aria-label={t("Remove picture")} onClick={() => run(save(""))}>{t("Remove")}</button>}
      </div>
    </>
  );
}

/** A page on plain HTTP has no clipboard, so callers also show the text. */
export async function copy(text: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(text);
    toast(t("Copied"));
  } catch {
    toast(t("This browser does not let the app copy. Select the text and copy it yourself."), true);
  }
}
