import { signal } from "@preact/signals";
import { Fragment, type ComponentChildren, type VNode } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { useBack } from "../state/back";
import { t } from "../text/language";
import { Announcer } from "./announce";
import { IconButton } from "./Icon";

const stack = signal<VNode[]>([]);

/** Shows a component that renders a Dialog, above those that are open. */
export function showDialog(dialog: VNode): void {
  stack.value = [...stack.value, dialog];
}

/** Closes the top dialog. */
export function closeDialog(): void {
  stack.value = stack.value.slice(0, -1);
}

export function Dialogs() {
  return (
    <>
      {stack.value.map((dialog, i) => (
        <Fragment key={i}>{dialog}</Fragment>
      ))}
    </>
  );
}

interface DialogProps {
  title: string;
  children: ComponentChildren;
  class?: string;
  /** Called for Escape, Back, the close button and a click outside. */
  onClose?: () => void;
}

/** A modal dialog. It focuses the child with `autofocus`, and gives the focus back when it closes. */
export function Dialog({ title, children, class: extra = "", onClose = closeDialog }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const heading = useId();
  useBack(onClose, true);
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={element}
      class={`dialog ${extra}`}
      aria-labelledby={heading}
      onCancel={(event) => {
        // A file input that is dismissed sends a cancel event too.
        if (event.target !== element.current) return;
        event.preventDefault();
        onClose();
      }}
      onMouseDown={(event) => {
        if (event.target === element.current) onClose();
      }}
    >
      <div class="dialog-head">
        <h2 id={heading}><bdi>{title}</bdi></h2>
        <IconButton icon="close" label={t("Close")} onClick={onClose} />
      </div>
      <div class="dialog-body">{children}</div>
      <Announcer />
    </dialog>
  );
}

/** Asks before something that cannot be undone. `action` labels the button that agrees. */
export function confirm(title: string, text: string, action: string, look: "danger" | "primary" = "danger"): Promise<boolean> {
  return new Promise((resolve) => {
    const answer = (agreed: boolean) => () => {
      closeDialog();
      resolve(agreed);
    };
    showDialog(
      <Dialog title={title} onClose={answer(false)}>
        <p>{text}</p>
        <div class="actions">
          <button type="button" class="button" autofocus onClick={answer(false)}>
            {t("Cancel")}
          </button>
          <button type="button" class={`button ${look}`} onClick={answer(true)}>
            {action}
          </button>
        </div>
      </Dialog>,
    );
  });
}
