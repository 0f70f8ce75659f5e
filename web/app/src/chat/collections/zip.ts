// Writes a ZIP archive without compression. The format holds less than 4 GiB, in at most 65,535 files.

const crcTable = Uint32Array.from({ length: 256 }, (_, n) => {
  for (let bit = 0; bit < 8; bit++) n = n & 1 ? 0xedb88320 ^ (n >>> 1) : n >>> 1;
  return n;
});

function crc32(bytes: Uint8Array): number {
  return ~bytes.reduce((crc, byte) => (crcTable[(crc ^ byte) & 0xff] ?? 0) ^ (crc >>> 8), ~0);
}

const u16 = (...values: number[]) => values.flatMap((n) => [n & 0xff, (n >>> 8) & 0xff]);
const u32 = (...values: number[]) => values.flatMap((n) => u16(n, n >>> 16));

export interface Entry {
  name: string;
  file: Blob;
  time: number;
}

/** Returns nothing if the files do not fit. */
export async function zip(entries: Entry[]): Promise<Blob | undefined> {
  const [version, utf8Names, stored] = [20, 0x800, 0];
  const body: BlobPart[] = [];
  const records: BlobPart[] = [];
  let offset = 0;
  for (const { name, file, time } of entries) {
    const path = new TextEncoder().encode(name);
    const d = new Date(time);
    const modified = u16((d.getHours() << 11) | (d.getMinutes() << 5) | (d.getSeconds() >> 1), ((d.getFullYear() - 1980) << 9) | ((d.getMonth() + 1) << 5) | d.getDate());
    const fields = [...u16(version, utf8Names, stored), ...modified, ...u32(crc32(new Uint8Array(await file.arrayBuffer())), file.size, file.size), ...u16(path.length, 0)];
    const header = Uint8Array.from([...u32(0x04034b50), ...fields, ...path]);
    body.push(header, file);
    records.push(Uint8Array.from([...u32(0x02014b50), ...u16(version), ...fields, ...u16(0, 0, 0), ...u32(0, offset), ...path]));
    offset += header.length + file.size;
    if (offset >= 0xffffffff || records.length >= 0xffff) return undefined;
  }
  const directory = new Blob(records);
  return new Blob([...body, directory, Uint8Array.from([...u32(0x06054b50), ...u16(0, 0, entries.length, entries.length), ...u32(directory.size, offset), ...u16(0)])]);
}
