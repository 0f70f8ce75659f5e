import { useLayoutEffect, useRef } from "preact/hooks";
import { Icon } from "./Icon";

interface SearchBoxProps {
  label: string;
  query: string;
  onQuery: (query: string) => void;
  autofocus?: boolean;
  maxLength?: number;
  /** Selects the results, if they are no `.row`. */
  result?: string;
}

/** A selector for a list that still shows the results of an earlier query. */
const outdated = "[aria-busy=true]";

/** A search field. Enter and the down arrow lead to the first result that follows it. */
export function SearchBox({ label, query, onQuery, autofocus, maxLength = 200, result }: SearchBoxProps) {
  const waiting = useRef<MutationObserver>(undefined);
  useLayoutEffect(() => () => waiting.current?.disconnect(), [query]);
  const withFirstResult = (results: Element | null | undefined, act: "click" | "focus") => {
    waiting.current?.disconnect();
    const first = results?.querySelector<HTMLElement>(`${result ?? ".row"}, ${outdated}`);
    // If the first result is already ticked, a click would untick it. So skip the click, and just clear the search
    // field, as ticking a result would.
    if (act === "click" && first?.matches(":checked:enabled")) return onQuery("");
    if (!results || !first?.matches(outdated)) return first?.[act]();
    waiting.current = new MutationObserver(() => withFirstResult(results, act));
    waiting.current.observe(results, { subtree: true, childList: true, attributeFilter: ["aria-busy"] });
  };

  const onKeyDown = (event: KeyboardEvent) => {
    const box = (event.currentTarget as Element).parentElement;
    const results = result ? box?.parentElement : box?.nextElementSibling;
    if (event.altKey) return;
    if (event.key === "Enter") withFirstResult(query.trim() ? results : undefined, "click");
    else if (event.key === "ArrowDown") withFirstResult(results, "focus");
    else if (event.key === "Escape" && query) onQuery("");
    else return;
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <label class="search">
      <Icon name="search" size={18} />
      <input type="search" dir="auto" aria-label={label} placeholder={label} maxLength={maxLength} autofocus={autofocus} value={query} onInput={(e) => onQuery(e.currentTarget.value)} onKeyDown={onKeyDown} />
    </label>
  );
}
