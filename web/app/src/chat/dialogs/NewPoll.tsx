import { useState } from "preact/hooks";
import { longestLine, mostOptions, pollText } from "../../../../client/src/internal";
import { takeReply } from "../../state/drafts";
import { send } from "../../state/sending";
import { t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { attempt } from "../../ui/toast";

export function NewPoll({ chat }: { chat: string }) {
  const [question, setQuestion] = useState("");
  const [fields, setFields] = useState(["", ""]);
  const [multiple, setMultiple] = useState(false);
  const [error, setError] = useState("");
  const setField = (at: number, text: string) => {
    const changed = fields.map((old, i) => (i === at ? text : old));
    setFields(changed.at(-1) && changed.length < mostOptions ? [...changed, ""] : changed);
  };
  const submit = (event: Event) => {
    event.preventDefault();
    const options = fields.map((field) => field.trim()).filter(Boolean);
    if (!question.trim() || options.length < 2) return setError(t("Enter a question and at least two options."));
    if (new Set(options).size < options.length) return setError(t("Two options are the same."));
    closeDialog();
    attempt(send(chat, { type: "text", text: pollText({ question: question.trim(), options, multiple }) }, takeReply(chat)));
  };
  return (
    <Dialog title={t("Create a poll")}>
      <form class="stack" autocomplete="off" onSubmit={submit}>
        <label class="field">
          {t("Question")}
          <input dir="auto" autofocus maxLength={longestLine} value={question} onInput={(event) => setQuestion(event.currentTarget.value)} />
        </label>
        {fields.map((field, i) => (
          <label key={i} class="field">
            {t("Option {number}", { number: i + 1 })}
            <input dir="auto" maxLength={longestLine} value={field} onInput={(event) => setField(i, event.currentTarget.value)} />
          </label>
        ))}
        <label class="choice">
          <input type="checkbox" checked={multiple} onChange={() => setMultiple(!multiple)} />
          {t("Allow several answers")}
        </label>
        {error && <p class="error-text" role="alert">{error}</p>}
        <div class="actions">
          <button class="button primary">{t("Send")}</button>
        </div>
      </form>
    </Dialog>
  );
}
