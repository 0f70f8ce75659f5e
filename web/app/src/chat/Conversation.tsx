import { useEffect, useState } from "preact/hooks";
import { isGroup, timerAt } from "../../../client/src/internal";
import { LockButton, Refusal } from "../encryption/marks";
import { ReportBar } from "../encryption/unreadable";
import { ChatSearch } from "../list/Search";
import { plugins } from "../plugins";
import { useBack } from "../state/back";
import { chatOf, chatTitle, isChannel, refreshGroup, whyReadOnly } from "../state/chats";
import { closePanel, openDetails, panels } from "../state/navigation";
import { presenceText, profileOf, typingText } from "../state/people";
import { countMembers, formatPeriod } from "../text/format";
import { t } from "../text/language";
import { Avatar } from "../ui/Avatar";
import { closeDialog, showDialog } from "../ui/Dialog";
import { Icon, IconButton } from "../ui/Icon";
import { MenuButton, type MenuItem } from "../ui/Menu";
import { lazy } from "../ui/Panel";
import { chatMenu, leaveChat } from "./actions";
import { attach, Composer } from "./Composer";
import { RequestBar } from "./RequestBar";
import { endSelection, selection } from "./selection";
import { StrandedDraft } from "./StrandedDraft";
import { Timeline } from "./Timeline";
import { Waiting } from "./Waiting";

const SelectionBar = lazy(() => import("./collections/SelectionBar").then((m) => m.SelectionBar), endSelection);
const Gallery = lazy(() => import("./collections").then((m) => m.Gallery), () => closePanel("details"));
const Starred = lazy(() => import("./collections/Starred").then((m) => m.Starred), () => closePanel("details"));
const Export = lazy(() => import("./collections").then((m) => m.Export), closeDialog);

function whyMissing(id: string): string {
  // Only a message that was received, or that the server accepted, proves that the account once existed.
  const { received = 0, delivered = 0, last } = chatOf(id) ?? {};
  const existed = received > 0 || delivered > 0 || (last !== undefined && !last.state);
  return existed ? t("This account was deleted.") : t("There is no account with the username “{id}”. Usernames are case-sensitive.", { id });
}

export function Conversation({ id }: { id: string }) {
  const [dragging, setDragging] = useState(false);
  const isMissing = !isGroup(id) && profileOf(id).missing;
  const reason = isMissing ? whyMissing(id) : whyReadOnly(id);
  const notice = (!isMissing && plugins.composerNotice(id)) || (reason && <p>{reason}</p>);
  useEffect(() => {
    // No event reports a channel's number of subscribers. Offline, the stored one will do.
    if (isChannel(id)) refreshGroup(id).catch(() => undefined);
  }, [id]);
  useBack(leaveChat);
  useEffect(() => endSelection, []);

  const onDrag = (event: DragEvent) => {
    if (notice || !event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    setDragging(event.type === "dragover");
    if (event.type === "drop") attach(id, event.dataTransfer.files);
  };
  return (
    <section class="conversation" aria-label={t("Conversation")} onDragOver={onDrag} onDrop={onDrag}>
      <Header id={id} />
      <ReportBar chat={id} />
      <Timeline chat={id} />
      <RequestBar chat={id} />
      {!notice && <Refusal chat={id} />}
      <Waiting chat={id} />
      {notice && <StrandedDraft chat={id} />}
      {selection.value ? <SelectionBar chat={id} /> : notice ? <div class="composer-notice">{notice}</div> : <Composer chat={id} />}
      {dragging && (
        <div class="drop-zone" onDragLeave={() => setDragging(false)}>
          {t("Drop files to send them")}
        </div>
      )}
    </section>
  );
}

function Header({ id }: { id: string }) {
  const chat = chatOf(id);
  const members = chat?.left ? 0 : (chat?.group?.memberCount ?? 0);
  const typing = typingText(id);
  // The username tells apart people who have chosen the same name.
  const status = typing || (isGroup(id) ? members > 0 && countMembers(members, isChannel(id)) : [profileOf(id).bot && t("Bot"), chatTitle(id) !== id && id, presenceText(id)].filter(Boolean).join(" · "));
  const timer = timerAt(chat);
  const replaceDetails = (open: () => void) => () => {
    panels.details.value = [];
    open();
  };
  const search = replaceDetails(() => openDetails(<ChatSearch chat={id} />));
  const items = (): MenuItem[] => [
    { label: t("Search"), icon: "search", run: search },
    { label: t("Photos, files and links"), icon: "image", run: replaceDetails(() => openDetails(<Gallery chat={id} />)) },
    { label: t("Starred messages"), icon: "star", run: replaceDetails(() => openDetails(<Starred chat={id} />)) },
    { label: t("Select messages"), icon: "check", run: () => (selection.value ??= []) },
    { label: t("Export chat"), icon: "download", run: () => showDialog(<Export chat={id} />) },
    ...chatMenu(id),
  ];
  return (
    <div class="bar">
      <IconButton class="phone-only" icon="back" label={t("Back to chats")} onClick={leaveChat} />
      <h2>
        <button type="button" class="chat-title" title={t("Chat details")} onClick={replaceDetails(() => plugins.openInfo(id))}>
          <Avatar id={id} size={40} />
          <span class="row-text">
            <bdi class="ellipsis">{chatTitle(id)}</bdi>
            <span class="hint ellipsis">
              <span class={typing ? "typing" : ""}>{status}</span>
              {timer > 0 && (
                <span class="timer">
                  <Icon name="timer" size={13} label={t("Messages disappear after")} /> {formatPeriod(timer)}
                </span>
              )}
            </span>
          </span>
        </button>
      </h2>
      <LockButton chat={id} />
      <plugins.ChatButtons chat={id} />
      <IconButton class="desktop-only" icon="search" label={t("Search this chat")} onClick={search} />
      <MenuButton label={t("Chat menu")} items={items} />
    </div>
  );
}
