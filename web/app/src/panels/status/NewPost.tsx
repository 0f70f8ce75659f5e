import { RookeryError } from "@rookery/client";
import { useEffect, useRef, useState } from "preact/hooks";
import { useObjectUrl } from "../../chat/files";
import { VideoPlayer } from "../../chat/VideoPlayer";
import { client, may, requireConnection } from "../../state/session";
import { describeError } from "../../text/errors";
import { t } from "../../text/language";
import { closeDialog, Dialog } from "../../ui/Dialog";
import { useFittingHeight } from "../../ui/fittingHeight";
import { Spinner } from "../../ui/Panel";
import { contacts, refreshLists } from "../lists";
import { Choices, FileButton, Form, LongList, Person, useLoad } from "../parts";
import { keepAudience, lastAudience, lastChosen, UnannouncedContacts, type Audience } from "./audience";
import { acceptFile, isVideo, uploadFile } from "./file";

export function NewPost({ posted }: { posted: () => void }) {
  const [file, setFile] = useState<Blob>();
  const [checking, setChecking] = useState(false);
  const [refusal, setRefusal] = useState("");
  const [text, setText] = useState("");
  const [progress, setProgress] = useState<number>();
  const [audience, setAudience] = useState(lastAudience);
  const [chosen, setChosen] = useState(() => lastChosen(audience));
  const offered = lastChosen(audience);
  const switchTo = (next: Audience) => {
    setAudience(next);
    setChosen(lastChosen(next));
  };
  const field = useRef<HTMLTextAreaElement>(null);
  useFittingHeight(field, [text, file]);
  const url = useObjectUrl(file);
  const video = file && isVideo(file);
  const unannounced = useLoad(() => client().encryption.unannouncedContacts());
  useEffect(() => void refreshLists(), [unannounced.value?.join()]);
  const inAudience = (user: string) => audience === "all" || chosen.includes(user) === (audience === "only");
  // The audience of the previous post may include former contacts. Leave them out, because they have no checkbox to
  // untick.
  const listed = audience === "only" ? chosen.filter((user) => contacts.value.includes(user)) : chosen;
  const warned = unannounced.value?.filter(inAudience) ?? [];

  const choose = (picked: File) => {
    setRefusal("");
    setChecking(true);
    void acceptFile(picked)
      .then(setFile, (error: unknown) => setRefusal(describeError(error)))
      .finally(() => setChecking(false));
  };
  const remove = () => {
    setRefusal("");
    setFile(undefined);
  };

  // Removing the file or closing the dialog cancels its compression and its upload.
  const transfer = useRef<AbortController>(undefined);
  useEffect(() => () => transfer.current?.abort(), [file]);
  const upload = async (file: Blob) => {
    transfer.current = new AbortController();
    const { signal } = transfer.current;
    try {
      return await uploadFile(file, text.trim(), signal, setProgress);
    } catch (error) {
      if (error instanceof RookeryError && error.code === "bad_image") setRefusal(t("This image cannot be read."));
      else if (!signal.aborted) throw error;
      return undefined;
    } finally {
      setProgress(undefined);
    }
  };

  const plain = !may("encrypt");
  const submit = async () => {
    if (audience === "only" && listed.length === 0) throw new Error(t("Choose at least one contact."));
    requireConnection();
    const content = file ? await upload(file) : text.trim();
    if (!content) return;
    if ((await client().encryption.unannouncedContacts()).some((user) => inAudience(user) && !warned.includes(user))) {
      unannounced.reload();
      throw new Error(t("Nothing was posted. Check the contacts above, and post again."));
    }
    if (plain) await client().encryption.allowPlaintext();
    await keepAudience(audience, listed);
    await client().statuses.post(content, audience === "all" || listed.length === 0 ? {} : { [audience]: listed });
    closeDialog();
    posted();
  };
  return (
    <Dialog title={t("New post")}>
      <Form action={t("verb|Post")} disabled={checking || (!file && text.trim() === "")} submit={submit}>
        {url && (video ? <VideoPlayer class="post-preview" url={url} label={t("Video")} /> : <img class="post-preview" src={url} alt={t("The chosen photo")} />)}
        {checking && <Spinner />}
        {refusal && <p class="banner" role="alert">{refusal}</p>}
        <label class="field">
          {file ? t("Caption") : t("Text")}
          <textarea ref={field} dir="auto" rows={file ? 1 : 3} maxLength={700} autofocus value={text} onInput={(event) => setText(event.currentTarget.value)} />
        </label>
        {file ? (
          <button type="button" class="button" data-chosen onClick={remove}>{video ? t("Remove video") : t("Remove photo")}</button>
        ) : (
          <FileButton label={t("Add a photo or video")} icon="image" accept="image/*,video/*" choose={choose} />
        )}
        {contacts.value.length === 0 && audience !== "only" ? (
          <p class="hint">{t("No one sees your posts until you add contacts.")}</p>
        ) : (
          <Choices legend={t("Who can see it")} value={audience} choose={switchTo} options={{ all: t("My contacts"), except: t("My contacts except…"), only: t("Only…") }} />
        )}
        <LongList
          label={t("Contacts")} items={audience === "all" ? [] : contacts.value}
          row={(user) => (
            <li key={user}>
              <label class="row choice">
                <Person user={user} />
                <input type="checkbox" defaultChecked={offered.includes(user)} checked={chosen.includes(user)} onChange={() => setChosen(chosen.includes(user) ? chosen.filter((other) => other !== user) : [...chosen, user])} />
              </label>
            </li>
          )}
        />
        <UnannouncedContacts users={warned} changed={unannounced.reload} />
        {progress !== undefined && <progress aria-label={t("Upload")} value={progress} />}
        {plain && <p class="error-text">{t("This server does not allow encryption, so it can read this post.")}</p>}
      </Form>
    </Dialog>
  );
}
