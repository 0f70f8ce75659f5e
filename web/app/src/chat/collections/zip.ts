import { BlobReader, BlobWriter, ZipWriter } from "@zip.js/zip.js/lib/zip-core-custom.js";

export interface ZipEntry {
  name: string;
  file: Blob;
  time: number;
}

/** Writes an archive without compression. Each entry's size goes before its data, which a streaming reader such as Java's ZipInputStream needs. */
export async function zip(entries: ZipEntry[], signal: AbortSignal): Promise<Blob> {
  const writer = new ZipWriter(new BlobWriter(), { level: 0, dataDescriptor: false, useWebWorkers: false, signal });
  for (const { name, file, time } of entries) await writer.add(name, new BlobReader(file), { lastModDate: new Date(time) });
  return writer.close();
}
