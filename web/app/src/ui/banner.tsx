import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { accountPrefix } from "../state/session";
import { t } from "../text/language";

export function Action({ label, run }: { label: string; run: () => void }) {
  return <button type="button" class="link-button" onClick={run}>{label}</button>;
}

interface DismissibleProps {
  name: string;
  /** What the banner is about. After a dismissal it returns only for a new case. */
  cases: (string | number)[];
  text: string;
  class?: string;
  children: ComponentChildren;
}

/** A banner that stays, across reloads, until the user dismisses it. */
export function Dismissible({ name, cases, text, class: look = "banner", children }: DismissibleProps) {
  const key = `${accountPrefix}dismissed.${name}`;
  const [dismissed, setDismissed] = useState(() => localStorage.getItem(key) ?? "");
  if (cases.every((one) => dismissed.split("\n").includes(String(one)))) return null;
  const dismiss = () => {
    setDismissed(cases.join("\n"));
    localStorage.setItem(key, cases.join("\n"));
  };
  return (
    <div class={`${look} wrapping`}>
      <span>{text}</span>
      {children}
      <Action label={t("Dismiss")} run={dismiss} />
    </div>
  );
}
