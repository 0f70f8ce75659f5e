import { Icon } from "./Icon";

interface SearchBoxProps {
  label: string;
  query: string;
  onQuery: (query: string) => void;
  autofocus?: boolean;
  maxLength?: number;
}

/** A search field. Enter and the down arrow lead to the first `.row` in the element that follows it. */
export function SearchBox({ label, query, onQuery, autofocus, maxLength = 200 }: SearchBoxProps) {
  const onKeyDown = (event: KeyboardEvent) => {
    const first = (event.currentTarget as Element).parentElement?.nextElementSibling?.querySelector<HTMLElement>(".row");
    if (event.altKey) return;
    if (event.key === "Enter") first?.click();
    else if (event.key === "ArrowDown") first?.focus();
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
