import english from "emojibase-data/en/data.json?picker";
import { useEffect, useRef, useState } from "preact/hooks";
import { accountPrefix } from "../../state/session";
import { findEmoji, type Emoji } from "../../text/emoji";
import { language, t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { moveFocus } from "../../ui/Menu";
import { hasKeyboard } from "../../ui/keys";
import { SearchBox } from "../../ui/SearchBox";
import "./emoji.css";

/** The data has no Arabic. */
const translations: Partial<Record<typeof language, () => Promise<{ default: Emoji[][] }>>> = {
  de: () => import("emojibase-data/de/data.json?picker"),
  es: () => import("emojibase-data/es/data.json?picker"),
  hi: () => import("emojibase-data/hi/data.json?picker"),
  pt: () => import("emojibase-data/pt/data.json?picker"),
};

/** In the order of the data's groups. */
const groups = [
  ["😀", t("Smileys")],
  ["👋", t("emoji|People")],
  ["🐻", t("Animals and nature")],
  ["🍎", t("Food and drink")],
  ["🚗", t("Travel and places")],
  ["⚽", t("Activities")],
  ["💡", t("Objects")],
  ["🔣", t("Symbols")],
  ["🏁", t("Flags")],
] as const;
const tones = ["✋", "✋🏻", "✋🏼", "✋🏽", "✋🏾", "✋🏿"];
const toneKey = `${accountPrefix}tone`;

export function EmojiPicker({ onPick }: { onPick: (emoji: string) => void }) {
  const [local, setLocal] = useState(english);
  const [query, setQuery] = useState("");
  const [tone, setTone] = useState(Number(localStorage.getItem(toneKey)));
  const list = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // Offline, the English names will do.
    translations[language]?.().then((data) => setLocal(data.default), () => undefined);
  }, []);
  useEffect(() => list.current?.scrollTo(0, 0), [query]);

  const pick = (emoji: string) => {
    closeDialog();
    onPick(emoji);
  };
  const chooseTone = (chosen: number) => {
    setTone(chosen);
    localStorage.setItem(toneKey, String(chosen));
  };
  const found = query.trim() ? findEmoji(query, local.flat(), english.flat()) : undefined;
  // On a phone, the focus in the search field would open the keyboard over the emoji.

  return (
    <Dialog title={t("Emoji")} class="emoji-picker">
      <SearchBox label={t("Search emoji")} query={query} onQuery={setQuery} autofocus={hasKeyboard()} result=".emoji-set button" />
      <div class="emoji-tools">
        {groups.map(([icon, name], i) => (
          <button key={name} type="button" tabIndex={-1} aria-label={name} title={name} disabled={Boolean(found)} onClick={() => list.current?.children[i]?.scrollIntoView()}>
            {icon}
          </button>
        ))}
        <select aria-label={t("Skin tone")} title={t("Skin tone")} value={tone} onChange={(event) => chooseTone(event.currentTarget.selectedIndex)}>
          {tones.map((hand, i) => <option key={hand} value={i}>{hand}</option>)}
        </select>
      </div>
      <div ref={list} class="emoji-sets">
        {found?.length === 0 && <p class="hint" role="status">{t("No emoji found")}</p>}
        {found
          ? found.length > 0 && <EmojiSet name={t("Search results")} emojis={found} tone={tone} pick={pick} />
          : groups.map(([, name], i) => <EmojiSet key={name} name={name} emojis={local[i] ?? []} tone={tone} pick={pick} />)}
      </div>
    </Dialog>
  );
}

function EmojiSet({ name, emojis, tone, pick }: { name: string; emojis: Emoji[]; tone: number; pick: (emoji: string) => void }) {
  return (
    <div class="emoji-set" role="toolbar" aria-label={name} onKeyDown={(event) => moveFocus(event, "button")}>
      <h3 class="hint">{name}</h3>
      {emojis.map(([plain, label, , ...toned], i) => {
        const emoji = toned[tone - 1] ?? plain;
        return (
          <button key={plain} type="button" title={label} tabIndex={i === 0 ? 0 : -1} onClick={() => pick(emoji)}>
            {emoji}
          </button>
        );
      })}
    </div>
  );
}
