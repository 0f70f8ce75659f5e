import { Blob } from "./blob.js";
import { bareType, checkMedia, checkMediaId, damaged, isThumbnail, mediaKinds, octetStream, present, safeFileName, utf8 } from "./content.js";
import { hasCode, invalid, RookeryError } from "./errors.js";
import { decrypt, encrypt, encryptedSize } from "./filecrypt.js";
import { checkCount } from "./ids.js";
import type { Login } from "./login.js";
import type { PreparedFile } from "./picture.js";
import { download, upload } from "./transfer.js";
import type { Media, MediaContent, MediaType, TransferOptions, UploadOptions } from "./types.js";

const pictureSide = 512;
const pictureBytes = 16 << 20;
const fileBytes = 2 ** 30; // no server accepts more
const captionBytes = 8192;

const preparing = () => import("./picture.js");

/** A blob: URL has the page's origin, so a Blob gets only types that a browser cannot run. */
export function safeType(contentType: string): string {
  const type = bareType(contentType);
  return /^(image\/(jpeg|png|gif|webp|avif)|(audio|video)\/[\w.-]+)$/.test(type) ? type : octetStream;
}

/** Returns a program's file as a Blob. React Native's own Blob gives no bytes, and is refused. */
export function blobOf(file: Blob | Uint8Array, contentType?: string): Blob {
  if (file instanceof Uint8Array) return new Blob([file as Uint8Array<ArrayBuffer>], { type: contentType });
  if (file instanceof Blob) return file;
  throw invalid("file: must be a Uint8Array, or outside React Native a Blob or a File");
}

/** Uploads and downloads files. A transfer resumes after an interruption, and holds the whole file in memory. */
export class MediaFiles {
  readonly #login: Login;

  constructor(login: Login) {
    this.#login = login;
  }

  /**
   * Encrypts and uploads a file, and returns the content of a message that points to it.
   * A photo or recording loses its metadata unless `type` is `document`. One that cannot be cleaned is refused with `may_hold_location`.
   * In a browser a still image is also turned upright, and reduced to 2,048 pixels a side unless it is long.
   */
  async upload(source: Blob | Uint8Array, options: UploadOptions = {}): Promise<MediaContent> {
    const file = blobOf(source, options.contentType);
    if (file.size > fileBytes) throw new RookeryError("payload_too_large", `the file has ${file.size} bytes, and the limit is ${fileBytes}`);
    if (options.type && !(options.type in mediaKinds)) throw invalid("type: must be image, video, audio or document");
    if (utf8(options.caption ?? "").length > captionBytes) throw invalid(`caption: may have at most ${captionBytes} bytes`);
    if (options.thumbnail && !isThumbnail(options.thumbnail)) throw invalid("thumbnail: must be a JPEG file of at most 16 KiB and 512 pixels a side");
    // A browser reports the duration of a fresh recording as Infinity.
    const durationMs = checkCount("durationMs", Number.isFinite(options.durationMs) ? Math.round(options.durationMs ?? 0) : 0, 2 ** 32 - 1);
    const size = { width: checkCount("width", options.width ?? 0, 65_536), height: checkCount("height", options.height ?? 0, 65_536) };

    const prepared: PreparedFile = options.type === "document" ? { type: "document", file } : await (await preparing()).prepareFile(file, options.type);
    const { type, file: sent, ...picture } = prepared;
    const thumbnail = options.thumbnail && (await (await preparing()).cleanThumbnail(options.thumbnail));

    let name = options.name ?? (file as Partial<File>).name ?? "";
    const extension = sent.type.replace("image/", "").replace("jpeg", "jpg");
    if (type === "image" && !name.toLowerCase().replace(/\.jpeg$/, ".jpg").endsWith(`.${extension}`)) name = `${name.replace(/\.\w{1,5}$/, "") || "image"}.${extension}`;

    const key = crypto.getRandomValues(new Uint8Array(32));
    const bytes = await encrypt(key, new Uint8Array(await sent.arrayBuffer()));
    const stored = await upload(this.#login, bytes, type, octetStream, options).catch((e: unknown) => {
      throw hasCode(e, "payload_too_large") ? new RookeryError(e.code, `the file has ${bytes.length} bytes once it is encrypted: ${e.message}`) : e;
    });
    const described = present({ ...size, thumbnail, ...picture, durationMs, caption: options.caption });
    return { type, media: { ...stored, key, contentType: bareType(sent.type), size: sent.size, name: safeFileName(name), ...described } };
  }

  /** Asks the server for the size of the largest file of a type that `upload` can send. */
  async sizeLimit(type: MediaType, { signal }: Pick<TransferOptions, "signal"> = {}): Promise<number> {
    // A server names its limit only when it refuses an upload.
    const headers = { "Tus-Resumable": "1.0.0", "Upload-Length": String(fileBytes + 1), "Upload-Metadata": `type ${btoa(type)}` };
    try {
      return await this.#login.send({ method: "POST", path: "/v1/uploads", headers, signal, repeatable: true, read: () => Promise.resolve(fileBytes) });
    } catch (e) {
      const stored = hasCode(e, "payload_too_large") && Number(/at most (\d+)/.exec(e.message)?.[1]);
      if (!stored) throw e;
      const overhead = encryptedSize(stored) - stored;
      return Math.max(0, stored - overhead);
    }
  }

  /** Fetches, checks and decrypts a file. The Blob's type is a raster image, audio, video or `application/octet-stream`. */
  async download(media: Media, options: TransferOptions = {}): Promise<Blob> {
    checkMedia(media);
    const size = media.key ? encryptedSize(media.size) : media.size;
    const { bytes } = await download(this.#login, media.id, size, media.sha256.toLowerCase(), options);
    if (bytes.length !== size) throw damaged(`it has ${bytes.length} bytes instead of ${size}`);
    return new Blob([media.key ? await decrypt(media.key, bytes, media.size) : bytes], { type: safeType(media.contentType) });
  }

  /** Uploads a profile's picture or a group's icon without encryption or metadata, and returns its id. A browser reduces it to 512 pixels a side. */
  async uploadPicture(image: Blob | Uint8Array, options: TransferOptions = {}): Promise<string> {
    const { prepareImage } = await preparing();
    const { file } = await prepareImage(blobOf(image), (long) => pictureSide / long, false);
    return (await upload(this.#login, new Uint8Array(await file.arrayBuffer()), "image", file.type, options)).id;
  }

  /** Fetches a picture or an icon of at most 16 MiB. */
  async downloadPicture(id: string, options: TransferOptions = {}): Promise<Blob> {
    const { bytes, contentType } = await download(this.#login, id, pictureBytes, undefined, options);
    return new Blob([bytes], { type: safeType(contentType) });
  }

  /** Restarts a file's time to live. The server does that for each message that names the file. */
  async renew(id: string): Promise<void> {
    await this.#login.json("POST", `/v1/media/${checkMediaId(id)}/renew`);
  }

  /** Ends one of this user's uploads, for forwarded copies too. */
  async delete(id: string): Promise<void> {
    await this.#login.json("DELETE", `/v1/media/${checkMediaId(id)}`);
  }
}
