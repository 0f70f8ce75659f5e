// Adds a client's handling of content to the generated calls.

import { checkMedia, damaged, decodeContent, encodeContent } from "../content.js";
import { invalid } from "../errors.js";
import { decrypt, sha256 } from "../filecrypt.js";
import { Kind as WireKind } from "../gen/rookery/client/v1/client_pb.js";
import { safeType } from "../media.js";
import type { Content, Media } from "../types.js";
import { ServerCalls } from "./client.gen.js";
import type { Kind, SendParams, Sent } from "./models.gen.js";
import type { CallOptions } from "./transport.js";

export interface SendContentParams extends SendParams {
  /** What a client's `send` takes, in place of `kind` and `payload`. */
  content?: Content | string;
}

/** The server API. Its key can act as any user, so keep it out of browsers and apps. */
export class ServerClient extends ServerCalls {
  /** Sends a message as any user, from device 0. All of the sender's devices get a copy. */
  override async send({ content, ...params }: SendContentParams, options?: CallOptions): Promise<Sent> {
    if (content === undefined) return super.send(params, options);
    if (params.kind ?? params.payload ?? params.payloads) throw invalid("content: excludes kind, payload and payloads");

    const { kind, payload } = encodeContent(content, params.replyTo);
    const file = typeof content === "object" && "media" in content ? [content.media.id] : [];
    const media = [...new Set([...file, ...(params.media ?? [])])];
    return super.send({ ...params, kind: WireKind[kind] as Kind, payload, media }, options);
  }

  /** Downloads a file. Given a content's `media`, it checks and decrypts the file. Given an id, it returns the stored bytes. */
  override async downloadMedia(media: Media | string, options?: CallOptions): Promise<Blob> {
    if (typeof media !== "object") return super.downloadMedia(media, options);
    checkMedia(media);

    const stored = new Uint8Array(await (await super.downloadMedia(media.id, options)).arrayBuffer());
    if ((await sha256(stored)) !== media.sha256.toLowerCase()) throw damaged("its hash is not the message's");
    return new Blob([media.key ? await decrypt(media.key, stored, media.size) : stored], { type: safeType(media.contentType) });
  }
}

/** Decodes a message of a webhook or of the history. What it cannot read, such as an encrypted message, is `raw`. */
export function contentOf({ kind = "TEXT", payload = new Uint8Array(), replyTo }: { kind?: Kind; payload?: Uint8Array; replyTo?: string }): Content {
  return decodeContent(kind in WireKind ? WireKind[kind] : WireKind.CONTROL, payload, replyTo);
}
