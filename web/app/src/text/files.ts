import type { Media, MediaType } from "@rookery/client";

const playable = /^(?:image\/(?:jpeg|png|gif|webp|avif)|(?:audio|video)\/[a-z0-9.-]+)$/;

/** Gives a file a type that no browser runs as a page, so that its blob: URL is safe to open. */
export function safeBlob(blob: Blob, contentType: string): Blob {
  const [type = ""] = contentType.toLowerCase().split(";");
  return blob.slice(0, blob.size, playable.test(type.trim()) ? type.trim() : "application/octet-stream");
}

/** How a file of this content type is sent, unless the user asks for a document. */
export function mediaTypeOf(contentType: string): MediaType {
  if (/^image\/(?:jpeg|png|gif|webp)$/.test(contentType)) return "image";
  if (contentType.startsWith("video/")) return "video";
  return contentType.startsWith("audio/") ? "audio" : "document";
}

/** Returns the file name of an audio attachment, or "" for a voice message, whose name the sender did not choose. */
export function audioName({ name }: Media): string {
  return /^voice\.\w+$/.test(name) ? "" : name;
}

/** The box of a picture in a bubble. It is known before the picture loads, so the conversation does not shift. */
export function previewSize(width = 0, height = 0): { width: number; height: number } {
  if (!width || !height) return { width: 300, height: 225 };
  const scale = Math.min(1, 330 / width, 360 / height);
  return { width: Math.max(160, Math.round(width * scale)), height: Math.max(90, Math.round(height * scale)) };
}
