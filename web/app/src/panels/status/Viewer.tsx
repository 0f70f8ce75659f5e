import type { MediaContent, StatusPost } from "@rookery/client";
import { useEffect, useState } from "preact/hooks";
import { saveBlob, useObjectUrl } from "../../chat/files";
import { pauseOthers, VideoPlayer } from "../../chat/VideoPlayer";
import { Warning } from "../../encryption/marks";
import { nameOf } from "../../state/people";
import { client, me } from "../../state/session";
import { colorOf, formatWhen } from "../../text/format";
import { t } from "../../text/language";
import { closeDialog, confirm, Dialog } from "../../ui/Dialog";
import { IconButton } from "../../ui/Icon";
import { RichText } from "../../ui/RichText";
import { attempt } from "../../ui/toast";
import { LongList, Pending, Person, useLoad } from "../parts";

function PostFile({ content: { type, media } }: { content: MediaContent }) {
  const file = useLoad(() => client().media.download(media));
  const [first, setFirst] = useState<Blob>();
  useEffect(() => setFirst((old) => old ?? file.value), [file.value]); // a reconnect must not restart a video
  const url = useObjectUrl(first);
  // A post's file has no name.
  const save = () => first && saveBlob(first, `video.${media.contentType.replace("video/", "").replace("quicktime", "mov")}`);
  return (
    <>
      <div class="post">
        <Pending of={file} />
        {url && type === "image" && <img src={url} alt={media.caption || t("Photo")} />}
        {url && type === "video" && <VideoPlayer url={url} label={t("Video")} autoplay save={save} />}
        {url && type === "audio" && <audio src={url} controls autoplay onPlay={pauseOthers} />}
      </div>
      {media.caption && <p class="about"><RichText text={media.caption} /></p>}
    </>
  );
}

function Post({ post: { id, content, protection } }: { post: StatusPost }) {
  const missing = protection === "unreadable" ? t("The key of this post has not reached this device.") : t("This app cannot show this post.");
  if (content.type === "image" || content.type === "video" || content.type === "audio") return <PostFile content={content} />;
  return (
    <div class={`post post-text color-${colorOf(id)}`} tabIndex={0}>
      <p>{content.type === "text" ? <RichText text={content.text} /> : missing}</p>
    </div>
  );
}

function Viewers({ id }: { id: string }) {
  const users = useLoad(() => client().statuses.viewers(id));
  if (!users.value) return <Pending of={users} />;
  return (
    <div>
      <h3 class="list-title">{users.value.length > 0 ? t("Viewed by {count}", { count: users.value.length }) : t("No views yet")}</h3>
      <LongList label={t("Viewers")} items={users.value} row={(user) => <li key={user} class="row"><Person user={user} /></li>} />
    </div>
  );
}

/** Shows one user's posts, one at a time. */
export function Viewer({ posts, first, viewed, deleted }: { posts: StatusPost[]; first: number; viewed: (id: string) => void; deleted: () => void }) {
  const [index, setIndex] = useState(first);
  const post = posts[index];
  const own = post?.user === me();
  useEffect(() => {
    if (!post || own || post.protection === "unreadable") return;
    viewed(post.id);
    client().statuses.view(post.id).catch(() => undefined); // the post may have ended meanwhile
  }, [post]);
  if (!post) return null;

  const remove = async () => {
    if (!(await confirm(t("Delete this post?"), t("Your contacts will no longer see it."), t("Delete")))) return;
    await client().statuses.delete(post.id);
    closeDialog();
    deleted();
  };
  const move = (by: number) => () => setIndex((index + by + posts.length) % posts.length);
  return (
    <Dialog title={own ? t("My status") : nameOf(post.user)}>
      <Post key={post.id} post={post} />
      <Warning protection={post.protection} />
      <div class="post-bar">
        <span class="muted" role="status">{posts.length > 1 && `${t("{number} of {total}", { number: index + 1, total: posts.length })} · `}{formatWhen(post.time)}</span>
        {own && <IconButton icon="trash" label={t("Delete post")} onClick={() => attempt(remove())} />}
        {posts.length > 1 && <IconButton icon="next" class="mirrored" label={t("Previous post")} onClick={move(-1)} />}
        {posts.length > 1 && <IconButton icon="next" label={t("Next post")} onClick={move(1)} />}
      </div>
      {own && <Viewers key={`viewers ${post.id}`} id={post.id} />}
    </Dialog>
  );
}
