import { signal, type Signal } from "@preact/signals";
import type { VNode } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { mayEdit, textOf, typingOf } from "../../../client/src/internal";
import { checkLock } from "../encryption/state";
import { model } from "../history/database";
import { getMessage, messagesFrom, positionBefore } from "../history/queries";
import { host } from "../site";
import { isChannel, markAccepted, timelineOf } from "../state/chats";
import { draftOf, sendDraft, updateDraft } from "../state/drafts";
import { recordings } from "../state/recordings";
import { isRequest } from "../state/requests";
import { send } from "../state/sending";
import { me } from "../state/session";
import { t } from "../text/language";
import { typedMention } from "../text/mentions";
import { onFirstClick } from "../ui/clicks";
import { closeDialog, isDialogShown, showDialog } from "../ui/Dialog";
import { useFittingHeight } from "../ui/fittingHeight";
import { Icon, IconButton } from "../ui/Icon";
import { hasKeyboard, isSendKey, isShortcut } from "../ui/keys";
import { MenuButton, type MenuItem } from "../ui/Menu";
import { lazy } from "../ui/Panel";
import { attempt } from "../ui/toast";
import { EmojiPicker, leaveChat, leaveEdit, startEdit } from "./actions";
import { Suggestions, useSuggestions } from "./mentions";
import { startRecording } from "./record";
import { Recorder } from "./Recorder";
import { Quote } from "./Quote";

const SendFiles = lazy(() => import("./dialogs/SendFiles").then((m) => m.SendFiles), closeDialog);
const NewPoll = lazy(() => import("./dialogs/NewPoll").then((m) => m.NewPoll), closeDialog);
const ShareLocation = lazy(() => import("./dialogs/Share").then((m) => m.ShareLocation), closeDialog);
const ShareContact = lazy(() => import("./dialogs/Share").then((m) => m.ShareContact), closeDialog);

/** The server's default limit for a payload, less room for the JSON around an edit. */
const maxTextBytes = 64_000;

let attaching: { dialog: VNode; files: Signal<File[]> } | undefined;

/** Shows files in a dialog, from which the user sends them. They join those of a dialog that is open or loading. */
export function attach(chat: string, files: FileList | null, asDocuments = false): void {
  if (!files?.length) return;
  if (!attaching || !isDialogShown(attaching.dialog)) {
    const chosen = signal<File[]>([]);
    attaching = { files: chosen, dialog: <SendFiles chat={chat} chosen={chosen} asDocuments={asDocuments} onFiles={(event) => attachFrom(chat, event)} /> };
    showDialog(attaching.dialog);
  }
  attaching.files.value = [...attaching.files.value, ...files];
}

/** Attaches the files of a paste or a drop, if it has any. */
function attachFrom(chat: string, event: ClipboardEvent | DragEvent): void {
  const pasted = "clipboardData" in event;
  const data = pasted ? event.clipboardData : event.dataTransfer;
  // Office programs put a picture of the copied text beside it.
  if (!data?.files.length || (pasted && data.types.includes("text/html") && data.types.includes("text/plain"))) return;
  event.preventDefault();
  attach(chat, data.files);
}

function reportTyping(chat: string, on: boolean): void {
  if (typingOf(model()).report(chat, on)) void checkLock(chat, true);
}

async function editLastMessage(chat: string): Promise<void> {
  const recent = await messagesFrom(chat, await positionBefore(chat, undefined, 50), 100);
  const message = recent.findLast((message) => mayEdit(message, me()));
  if (message) startEdit(message);
}

async function saveEdit(chat: string, id: string, text: string): Promise<void> {
  const message = await getMessage(chat, id);
  if (!message || !mayEdit(message, me())) throw new Error(t("the message that you are editing is gone"));
  if (text === "" && message.body.type === "text") throw new Error(t("a message cannot be empty. To remove it, choose Delete in its menu"));
  if (text !== textOf(message.body)) await timelineOf(chat).edit(id, text);
  // The user may have typed on, or begun another edit.
  const { edit } = draftOf(chat);
  if (edit?.id === id && edit.text.trim() === text) updateDraft(chat, { edit: undefined });
}

export function Composer({ chat }: { chat: string }) {
  const { text: draftText, replyTo, edit } = draftOf(chat);
  const text = edit?.text ?? draftText;
  const input = useRef<HTMLTextAreaElement>(null);
  const picker = useRef<HTMLInputElement>(null);
  const recording = recordings.value.find((other) => other.chat === chat);
  const tooLong = text.length > maxTextBytes / 4 && new TextEncoder().encode(text).length > maxTextBytes;
  const [caret, setCaret] = useState(0);
  const followCaret = () => setCaret(input.current?.selectionStart ?? 0);
  const typedName = edit ? undefined : typedMention(text.slice(0, caret));
  const suggestions = useSuggestions(chat, typedName, (user) => {
    input.current?.setSelectionRange(caret - (typedName?.length ?? 0) - 1, caret);
    insert(`@${user} `);
  });

  useEffect(() => () => reportTyping(chat, false), [chat]);
  useEffect(() => {
    // Someone whom the user begins to write to is no stranger, so the draft shows in the list.
    if (draftText && !isRequest(chat)) attempt(markAccepted([chat]));
  }, [draftText !== ""]);
  useEffect(() => {
    // Typing or pasting anywhere in the conversation goes to the composer.
    const redirect = (event: KeyboardEvent) => {
      const writes = event.ctrlKey || event.metaKey ? isShortcut(event, "V") : /^\S$/u.test(event.key);
      if (writes && !(event.target as Element).closest("input, textarea, select, dialog, .details")) input.current?.focus();
    };
    addEventListener("keydown", redirect);
    return () => removeEventListener("keydown", redirect);
  }, []);
  useLayoutEffect(() => {
    if (host && !document.hasFocus()) return;
    // On a phone, the focus would open the keyboard over a conversation that the user came to read.
    if (hasKeyboard() || replyTo || edit) input.current?.focus();
  }, [replyTo, edit?.id, recording]);
  useFittingHeight(input, [text, recording]);

  const setText = (text: string) => {
    followCaret();
    updateDraft(chat, edit ? { edit: { id: edit.id, text } } : { text });
    if (!edit) reportTyping(chat, text !== "");
  };
  const submit = () => {
    if (tooLong) return;
    reportTyping(chat, false);
    if (edit) attempt(saveEdit(chat, edit.id, text.trim()));
    else if (draftOf(chat).text.trim()) attempt(sendDraft(chat, (draft, onSaved) => send(chat, { type: "text", text: draft.text.replace(/^\s*\n/, "").trimEnd() }, draft.replyTo, onSaved)));
    input.current?.focus();
  };
  const cancel = () => updateDraft(chat, edit ? { edit: undefined } : { replyTo: undefined });

  const onKeyDown = (event: KeyboardEvent) => {
    if (suggestions.takeKey(event)) return event.preventDefault();
    if (isSendKey(event)) submit();
    else if (event.key === "Escape" && edit) leaveEdit(chat);
    else if (event.key === "Escape") (replyTo ? cancel : leaveChat)();
    else if (event.key === "ArrowUp" && text === "" && !event.altKey) attempt(editLastMessage(chat));
    else return;
    event.preventDefault();
  };
  const insert = (added: string) => {
    const area = input.current;
    if (!area) return;
    area.setRangeText(added, area.selectionStart, area.selectionEnd, "end");
    setText(area.value);
    requestAnimationFrame(() => area.focus());
  };
  const pick = (accept: string) => () => {
    picker.current?.setAttribute("accept", accept);
    picker.current?.click();
  };
  const attachments = (): MenuItem[] => [
    { label: t("Photos and videos"), icon: "image", run: pick("image/*,video/*") },
    { label: t("Document"), icon: "file", run: pick("") },
    { label: t("Location"), icon: "location", run: () => showDialog(<ShareLocation chat={chat} />) },
    { label: t("Contact"), icon: "user", run: () => showDialog(<ShareContact chat={chat} />) },
    // The subscribers of a channel could not vote.
    ...(isChannel(chat) ? [] : [{ label: t("Poll"), icon: "poll" as const, run: () => showDialog(<NewPoll chat={chat} />) }]),
  ];
  // A dialog gives the focus back to where it was. On Attach, a second Enter would open the menu again.
  const fromInput = (item: MenuItem): MenuItem => ({
    ...item,
    run() {
      if (hasKeyboard()) input.current?.focus();
      item.run();
    },
  });

  const quoted = edit?.id ?? replyTo;
  return (
    <div class="composer">
      {quoted && (
        <div class="composer-context" role="group" aria-label={edit ? t("Editing") : t("Replying to")}>
          <Icon name={edit ? "edit" : "reply"} />
          <Quote chat={chat} id={quoted} />
          <IconButton icon="close" label={edit ? t("Cancel editing") : t("Cancel reply")} onClick={cancel} />
        </div>
      )}
      <Suggestions {...suggestions} />
      {tooLong && (
        <p class="hint error-text padded" role="alert">
          {t("This message is too long. Shorten it to 64 kB, or send it as a document.")}
        </p>
      )}
      {recording ? (
        <Recorder recording={recording} />
      ) : (
        <div class="composer-row">
          <MenuButton label={t("Attach")} icon="plus" items={() => attachments().map(fromInput)} />
          <div class="composer-field">
            <textarea ref={input} rows={1} dir="auto" aria-label={t("Message")} placeholder={t("Write a message")} value={text} onInput={(e) => setText(e.currentTarget.value)} onKeyDown={onKeyDown} onKeyUp={followCaret} onClick={followCaret} onPaste={(event) => attachFrom(chat, event)} />
            <IconButton icon="smile" label={t("Emoji")} onClick={() => showDialog(<EmojiPicker onPick={insert} />)} />
          </div>
          {edit || text.trim() ? (
            <IconButton key="send" class="primary" icon={edit ? "check" : "send"} label={edit ? t("Save") : t("Send")} disabled={tooLong} onClick={submit} />
          ) : (
            <IconButton key="record" icon="mic" label={t("Record a voice message")} onClick={onFirstClick(() => startRecording(chat))} />
          )}
        </div>
      )}
      <input
        ref={picker}
        type="file"
        aria-label={t("Files to send")}
        multiple
        hidden
        onChange={({ currentTarget }) => {
          attach(chat, currentTarget.files, currentTarget.getAttribute("accept") === "");
          currentTarget.value = "";
        }}
      />
    </div>
  );
}
