// The type of <rookery-chat> in React's TSX. It is apart from element.ts, because it needs @types/react.
import type { DetailedHTMLProps, HTMLAttributes } from "react";
import type { RookeryChatElement } from "./element.js";

type Property = "user" | "conversation" | "encrypt" | "stylesheet" | "getToken" | "renderers";
type EventName = "ready" | "message" | "sent" | "failed" | "group" | "unread" | "error";

export type RookeryChatProps = DetailedHTMLProps<HTMLAttributes<RookeryChatElement>, RookeryChatElement> &
  Partial<Pick<RookeryChatElement, Property>> &
  Partial<Record<`onrookery-${EventName}`, (event: CustomEvent) => void>>;

declare module "react" {
  // eslint-disable-next-line @typescript-eslint/no-namespace -- React declares its tags in this namespace
  namespace JSX {
    interface IntrinsicElements {
      "rookery-chat": RookeryChatProps;
    }
  }
}
