import { useState } from "preact/hooks";
import { t } from "../text/language";
import { closeDialog, Dialog } from "./Dialog";

interface ChoicesProps<T> {
  title: string;
  text?: string;
  options: [value: T, label: string][];
  value: T;
  onChoose: (value: T) => void;
}

/** A dialog that picks one of a few values. `onChoose` runs only for a change. */
export function Choices<T>({ title, text, options, value, onChoose }: ChoicesProps<T>) {
  const [chosen, setChosen] = useState(value);
  const save = (event: Event) => {
    event.preventDefault();
    closeDialog();
    if (chosen !== value) onChoose(chosen);
  };
  return (
    <Dialog title={title}>
      <form class="stack" onSubmit={save}>
        {text && <p class="muted">{text}</p>}
        <div role="radiogroup" aria-label={title}>
          {options.map(([option, label]) => (
            <label key={label} class="choice">
              <input type="radio" name="choice" autofocus={option === value} checked={option === chosen} onChange={() => setChosen(option)} />
              {label}
            </label>
          ))}
        </div>
        <div class="actions">
          <button class="button primary">{t("Save")}</button>
        </div>
      </form>
    </Dialog>
  );
}
