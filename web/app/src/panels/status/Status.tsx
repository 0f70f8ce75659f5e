import type { StatusPost } from "@rookery/client";
import { useState } from "preact/hooks";
import { deviceStatus } from "../../encryption/state";
import { accountPrefix, client, me } from "../../state/session";
import { formatWhen } from "../../text/format";
import { plural, t } from "../../text/language";
import { showDialog } from "../../ui/Dialog";
import { IconButton } from "../../ui/Icon";
import { Empty, Panel } from "../../ui/Panel";
import { ActionRow, LongList, Pending, Person, useLoad } from "../parts";
import { AudienceNotices } from "./audience";
import { NewPost } from "./NewPost";
import { Viewer } from "./Viewer";

/** The server tells only a post's author who has viewed it, so each device keeps its own list. */
const VIEWED = `${accountPrefix}viewed`;

const isReadable = ({ protection }: StatusPost) => protection !== "unreadable";

/**
 * A post's key is sent to the users who are contacts at the time of posting. If this device is approved but lacks the
 * key, the post was not meant for this device, and is hidden.
 */
function isListed(post: StatusPost): boolean {
  return isReadable(post) || post.user === me() || deviceStatus.value?.approved === false;
}

export function Status() {
  const posts = useLoad(() => client().statuses.list());
  const [viewed, setViewed] = useState(() => localStorage.getItem(VIEWED)?.split(" ") ?? []);
  const byUser = new Map<string, StatusPost[]>();
  for (const post of posts.value?.filter(isListed) ?? []) byUser.set(post.user, [...(byUser.get(post.user) ?? []), post]);

  const mark = (id: string) =>
    setViewed((old) => {
      const ids = (posts.value ?? []).map((post) => post.id).filter((other) => other === id || old.includes(other));
      localStorage.setItem(VIEWED, ids.join(" "));
      return ids;
    });
  const firstNew = (list: StatusPost[]) => list.findIndex((post) => isReadable(post) && !viewed.includes(post.id));
  const latest = (list: StatusPost[]) => list.at(-1)?.time ?? 0;
  const others = [...byUser].filter(([user]) => user !== me()).sort(([, a], [, b]) => latest(b) - latest(a));
  const section = (title: string, items: [string, StatusPost[]][], fresh = false) =>
    items.length > 0 && (
      <>
        <h3 class="section-title">{title}</h3>
        <LongList
          label={title} items={items}
          row={([user, list]) => (
            <li key={user}>
              <button
                type="button" class={fresh ? "row unviewed" : "row"}
                onClick={() => showDialog(<Viewer posts={list} first={fresh ? firstNew(list) : 0} viewed={mark} deleted={posts.reload} />)}
              >
                <Person user={user} hint={`${plural(list.length, "{count} post", "{count} posts")} · ${formatWhen(latest(list))}`} />
              </button>
            </li>
          )}
        />
      </>
    );
  return (
    <Panel title={t("Status")} actions={<IconButton icon="retry" label={t("Refresh")} onClick={posts.reload} />}>
      <div class="rows">
        <ActionRow icon="plus" label={t("New post")} hint={t("Your contacts can see it for 24 hours")} run={() => showDialog(<NewPost posted={posts.reload} />)} />
      </div>
      <Pending of={posts} />
      {section(t("My status"), [...byUser].filter(([user]) => user === me()))}
      {section(t("New"), others.filter(([, list]) => firstNew(list) >= 0), true)}
      {section(t("Viewed"), others.filter(([, list]) => firstNew(list) < 0 && list.some(isReadable)))}
      {section(t("Not readable on this device"), others.filter(([, list]) => !list.some(isReadable)))}
      {posts.value && others.length === 0 && <Empty icon="status" title={t("No posts from your contacts")}>{t("You see a user’s posts when you have added each other as contacts.")}</Empty>}
      <AudienceNotices />
    </Panel>
  );
}
