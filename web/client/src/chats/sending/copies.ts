// Decides whether a copy may use the upload of its original. No photo or video is known to be clean: release 0.4 stored
// the camera's original and put it on the server for a new device, and another sender may have cleaned nothing.
import type { MediaContent } from "../../types.js";
import { downloadFile } from "../files.js";
import type { Model } from "../model.js";
import { isImageOrVideo } from "../rules/kinds.js";
import type { Message } from "../rules/rows.js";
import { storedFile } from "./uploads.js";

/** Returns the content to send, or nothing if the copy's stored file must be uploaded, which cleans it. */
export async function checkCopy(model: Model, copy: Message, content: MediaContent): Promise<MediaContent | undefined> {
  const { media } = content;
  const { cleanThumbnail, isClean } = await import("../../picture.js");
  if (isImageOrVideo(content)) {
    // A sender stores a photo before it is reduced, so that file says nothing about the upload.
    const stored = await storedFile(model, copy);
    const uploaded = stored?.size === media.size ? stored : await downloadFile(model, copy, media);
    if (!(await isClean(uploaded))) return undefined;
  }
  return { ...content, media: { ...media, thumbnail: media.thumbnail && (await cleanThumbnail(media.thumbnail)) } };
}
