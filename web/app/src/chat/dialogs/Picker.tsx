import { useState } from "preact/hooks";
import { isGroup } from "../../../../client/src/internal";
import { plugins } from "../../plugins";
import { chatList, chatSearchText, chatTitle, isStranger } from "../../state/chats";
import { t } from "../../text/language";
import { matches, searchWords } from "../../text/search";
import { Avatar } from "../../ui/Avatar";
import { moveFocus } from "../../ui/Menu";
import { SearchBox } from "../../ui/SearchBox";

const maxListed = 50;

interface PickerProps {
  filter: (id: string) => boolean;
  /** The text to show if the list is empty even without a search. */
  empty: string;
  onPick: (id: string) => void;
  /** With this, each row has a checkbox, and `onPick` is also called to clear one. */
  chosen?: string[];
  /** No more can be chosen. */
  full?: boolean;
}

/** Picks among the user's conversations and contacts, without the requests that the user has not accepted. */
export function Picker({ filter, empty, onPick, chosen, full }: PickerProps) {
  const [query, setQuery] = useState("");
  const words = searchWords(query);
  const all = new Set([...chatList.value.map(({ id }) => id).filter((id) => !isStranger(id)), ...plugins.contacts()]);
  const found = [...all].filter((id) => filter(id) && (words.length === 0 || matches(chatSearchText(id), words)));
  const listed = found.filter((id, i) => i < maxListed || chosen?.includes(id));
  const isDisabled = (id: string) => full && !chosen?.includes(id);
  // The arrow keys go through the checkboxes, so Tab can skip them.
  const tabStop = listed.find((id) => !isDisabled(id));
  const toggle = (id: string) => {
    onPick(id);
    setQuery("");
  };
  return (
    <div class="picker">
      <SearchBox label={t("Search")} query={query} onQuery={setQuery} result="ul :enabled" autofocus />
      <ul onKeyDown={(event) => moveFocus(event, ":enabled")}>
        {listed.map((id) => (
          <li key={id}>
            {chosen ? (
              <label class="row choice">
                <input type="checkbox" checked={chosen.includes(id)} disabled={isDisabled(id)} tabIndex={id === tabStop ? 0 : -1} onChange={() => toggle(id)} />
                <ChatName id={id} />
              </label>
            ) : (
              <button type="button" class="row" onClick={() => onPick(id)}>
                <ChatName id={id} />
              </button>
            )}
          </li>
        ))}
        {found.length === 0 && <li class="hint padded">{words.length === 0 ? empty : t("Nothing found.")}</li>}
      </ul>
    </div>
  );
}

function ChatName({ id }: { id: string }) {
  return (
    <>
      <Avatar id={id} size={36} />
      <bdi class="row-title ellipsis">{chatTitle(id)}</bdi>
      {!isGroup(id) && <span class="hint ellipsis">{id}</span>}
    </>
  );
}
