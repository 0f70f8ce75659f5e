import type { Group } from "@rookery/client";
import { isGroup } from "../../../client/src/internal";
import { chatOf } from "../state/chats";
import { nameOf, profileOf } from "../state/people";
import { usePicture } from "../state/pictures";
import { colorOf, initials } from "../text/format";
import { Icon } from "./Icon";

/** The picture of a user, a group or a channel. `preview` describes a group that the user has not joined. `former` means an earlier owner of the name. */
export function Avatar({ id, size = 44, preview, former }: { id: string; size?: number; former?: boolean; preview?: Pick<Group, "icon" | "type"> }) {
  const group = preview ?? chatOf(id)?.group;
  const url = usePicture(isGroup(id) ? group?.icon : profileOf(id).picture);
  const fallback = isGroup(id) ? <Icon name={group?.type === "CHANNEL" ? "channel" : "group"} size={size * 0.55} /> : <span data-initials={initials(former ? id : nameOf(id))} />;
  return (
    <span class={`avatar color-${colorOf(id)}`} style={{ "--size": `${size}px` }} aria-hidden="true">
      {url && !former ? <img src={url} alt="" /> : fallback}
    </span>
  );
}
