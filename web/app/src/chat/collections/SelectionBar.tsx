import { useLayoutEffect } from "preact/hooks";
import { textOf, type Message } from "../../../../client/src/internal";
import { useBack } from "../../state/back";
import { isStarred, setStarred } from "../../state/stars";
import { plural, t } from "../../text/language";
import { IconButton } from "../../ui/Icon";
import { showMenu } from "../../ui/Menu";
import { attempt, toast } from "../../ui/toast";
import { deletions, mayForward, startForward } from "../actions";
import { endSelection, selection } from "../selection";
import { isPresent, messagesById, useStored } from "./stored";
import { transcriptEntry, wholeText } from "./transcript";

async function copy(messages: Message[]): Promise<void> {
  await navigator.clipboard.writeText(messages.map((message) => (messages.length > 1 ? transcriptEntry(message) : textOf(message.body) || wholeText(message))).join("\n"));
  toast(t("Copied."));
  endSelection();
}

/** Takes the composer's place while the user selects messages. */
export function SelectionBar({ chat }: { chat: string }) {
  const ids = selection.value ?? [];
  const messages = useStored(chat, () => messagesById(chat, ids), [ids.join()]) ?? [];
  const present = messages.filter(isPresent);
  const starred = present.length > 0 && present.every(({ id }) => isStarred(chat, id));
  // An action may come before the last change of the selection is shown.
  const act = (run: (messages: Message[]) => unknown) => () => attempt(messagesById(chat, ids).then((all) => run(all.filter(isPresent))));
  const ways = deletions(messages);
  useBack(endSelection);
  useLayoutEffect(() => {
    // The bubbles may get their boxes later in this render.
    queueMicrotask(() => {
      const boxes = [...document.querySelectorAll<HTMLInputElement>(".message-check")];
      (boxes.find((box) => box.checked) ?? boxes.at(-1))?.focus({ preventScroll: true });
    });
    const onKeyDown = (event: KeyboardEvent) => {
      const target = event.target as Element;
      if (event.key === "Escape" && !target.closest("dialog, .panel")) endSelection();
      if (event.key !== "Tab" || event.shiftKey || !target.matches(".message-check")) return;
      // The arrow keys go through the messages, so Tab can skip them.
      event.preventDefault();
      document.querySelector<HTMLElement>(".selection-bar button")?.focus();
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);
  return (
    <div class="composer selection-bar" role="group" aria-label={t("Selected messages")}>
      <IconButton icon="close" label={t("Cancel selection")} onClick={endSelection} />
      <span class="row-text" role="status">{plural(messages.length, "{count} selected", "{count} selected")}</span>
      {"clipboard" in navigator && <IconButton icon="copy" label={t("Copy")} disabled={present.length === 0} onClick={act(copy)} />}
      <IconButton icon="star" label={starred ? t("Unstar") : t("verb|Star")} disabled={present.length === 0} onClick={act((all) => setStarred(chat, all.map(({ id }) => id), !starred).then(endSelection))} />
      <IconButton icon="forward" label={t("Forward")} disabled={present.length === 0 || !present.every(mayForward)} onClick={act(startForward)} />
      <IconButton icon="trash" label={t("Delete")} disabled={ways.length === 0} onClick={(event) => showMenu(event, t("Delete"), ways)} />
    </div>
  );
}
