import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useBack } from "../state/back";
import { rightToLeft } from "../text/language";
import { Announcer } from "./announce";
import { Icon, type IconName } from "./Icon";

export interface MenuItem {
  label: string;
  icon: IconName;
  run: () => void;
  danger?: boolean;
}

interface OpenMenu {
  label: string;
  anchor: DOMRect;
  items: MenuItem[];
  /** Shown above the items. Its buttons need the role menuitem. */
  top: ComponentChildren;
}

const open = signal<OpenMenu | undefined>(undefined);
const margin = 8;

/** Opens a menu at the clicked button, or at the pointer for a context menu. */
export function showMenu(event: MouseEvent, label: string, items: MenuItem[], top?: ComponentChildren): void {
  event.preventDefault();
  const anchor =
    event.type === "contextmenu" ? new DOMRect(event.clientX, event.clientY) : (event.currentTarget as Element).getBoundingClientRect();
  open.value = { label, anchor, items, top };
}

export function closeMenu(): void {
  open.value = undefined;
}

export function MenuButton({ label, icon = "more", items }: { label: string; icon?: IconName; items: () => MenuItem[] }) {
  return (
    <button type="button" class="icon-button" aria-label={label} title={label} aria-haspopup="menu" onClick={(e) => showMenu(e, label, items())}>
      <Icon name={icon} />
    </button>
  );
}

/** Moves the focus among the elements that match the selector, for the arrow keys, Home and End. */
export function moveFocus(event: KeyboardEvent, selector: string): void {
  const all = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>(selector)];
  const at = all.findIndex((element) => element.contains(document.activeElement));
  const right = rightToLeft ? -1 : 1;
  const targets: Record<string, number> = { ArrowDown: at + 1, ArrowRight: at + right, ArrowUp: at - 1, ArrowLeft: at - right, Home: 0, End: all.length - 1 };
  const target = targets[event.key];
  if (target === undefined || event.altKey) return;
  event.preventDefault();
  all[target]?.focus();
}

export function Menus() {
  return open.value ? <Menu menu={open.value} /> : null;
}

function Menu({ menu }: { menu: OpenMenu }) {
  const element = useRef<HTMLDialogElement>(null);
  useBack(closeMenu, true);
  useLayoutEffect(() => {
    const box = element.current;
    if (!box) return;
    box.showModal();
    const { anchor } = menu;
    const { offsetWidth: width, offsetHeight: height } = box;
    const opensRight = rightToLeft ? anchor.right - width < margin : anchor.left + width + margin < innerWidth;
    const left = Math.min(opensRight ? anchor.left : anchor.right - width, innerWidth - width - margin);
    const top = anchor.bottom + height + margin < innerHeight ? anchor.bottom + 4 : anchor.top - height - 4;
    box.style.left = `${Math.max(margin, left)}px`;
    box.style.top = `${Math.max(margin, top)}px`;
    return () => box.close();
  }, [menu]);

  const choose = (item: MenuItem) => {
    // Closing gives the focus back first, so that the item can move it elsewhere.
    element.current?.close();
    closeMenu();
    item.run();
  };
  return (
    <dialog
      ref={element}
      class="menu"
      aria-label={menu.label}
      onCancel={closeMenu}
      onClick={(event) => {
        if (event.target === element.current) closeMenu();
      }}
    >
      <div role="menu" aria-label={menu.label} onKeyDown={(event) => moveFocus(event, "[role=menuitem]")}>
        {menu.top}
        {menu.items.map((item) => (
          <button key={item.label} type="button" role="menuitem" class={item.danger ? "menu-item danger" : "menu-item"} onClick={() => choose(item)}>
            <Icon name={item.icon} size={19} />
            {item.label}
          </button>
        ))}
      </div>
      <Announcer />
    </dialog>
  );
}
