import { useEffect, useState } from "preact/hooks";
import { useObjectUrl } from "../../chat/files";
import { client, requireConnection } from "../../state/session";
import { placeWarning } from "../../text/place";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { contacts, refreshLists } from "../lists";
import { Choices, FileButton, Form, LongList, Person, useLoad } from "../parts";
import { UnannouncedContacts } from "./audience";

export function NewPost({ posted }: { posted: () => void }) {
  const [file, setFile] = useState<File>();
  const [text, setText] = useState("");
  const [progress, setProgress] = useState<number>();
  const [audience, setAudience] = useState<"all" | "except" | "only">("all");
  const [chosen, setChosen] = useState<string[]>([]);
  const url = useObjectUrl(file);
  const video = file?.type.startsWith("video/");
  const unannounced = useLoad(() => client().encryption.unannouncedContacts());
  useEffect(() => void refreshLists(), [unannounced.value?.join()]);
  const inAudience = (user: string) => audience === "all" || chosen.includes(user) === (audience === "only");
  const warned = unannounced.value?.filter(inAudience) ?? [];

  const submit = async () => {
    if (audience === "only" && chosen.length === 0) throw new Error("Choose at least one contact.");
    requireConnection();
    const content = file
      ? await client().media
          .upload(file, { type: video ? "video" : "image", name: "", caption: text.trim(), onProgress: (done, total) => setProgress(done / total) })
          .finally(() => setProgress(undefined))
      : text.trim();
    if ((await client().encryption.unannouncedContacts()).some((user) => inAudience(user) && !warned.includes(user))) {
      unannounced.reload();
      throw new Error("Nothing was posted. Check the contacts above, and post again.");
    }
    await client().statuses.post(content, audience === "all" || chosen.length === 0 ? {} : { [audience]: chosen });
    closeDialog();
    posted();
  };
  return (
    <Dialog title="New post">
      <Form action="Post" disabled={!file && text.trim() === ""} submit={submit}>
        {url && (video ? <video class="post-preview" src={url} controls /> : <img class="post-preview" src={url} alt="The chosen photo" />)}
        {video && <p class="banner" role="alert">{placeWarning(["The video"])}</p>}
        <label class="field">
          {file ? "Caption" : "Text"}
          <textarea rows={file ? 1 : 3} maxLength={700} autofocus value={text} onInput={(event) => setText(event.currentTarget.value)} />
        </label>
        {file ? (
          <button type="button" class="button" onClick={() => setFile(undefined)}>Remove {video ? "video" : "photo"}</button>
        ) : (
          <FileButton label="Add a photo or video" icon="image" accept="image/*,video/*" choose={setFile} />
        )}
        {contacts.value.length === 0 ? (
          <p class="hint">No one sees your posts until you add contacts.</p>
        ) : (
          <Choices legend="Who can see it" value={audience} choose={setAudience} options={{ all: "My contacts", except: "My contacts except…", only: "Only…" }} />
        )}
        <LongList
          label="Contacts" items={audience === "all" ? [] : contacts.value}
          row={(user) => (
            <li key={user}>
              <label class="row choice">
                <Person user={user} />
                <input type="checkbox" checked={chosen.includes(user)} onChange={() => setChosen(chosen.includes(user) ? chosen.filter((other) => other !== user) : [...chosen, user])} />
              </label>
            </li>
          )}
        />
        <UnannouncedContacts users={warned} changed={unannounced.reload} />
        {progress !== undefined && <progress aria-label="Upload" value={progress} />}
      </Form>
    </Dialog>
  );
}
