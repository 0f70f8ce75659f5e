// Looks for a text in a store's files, as someone would who has got the disk.

import { readdir, readFile, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";

/** Returns what base64 makes of a text at each of its three offsets, without the ends that depend on its neighbours. */
function inBase64(text: string): string[] {
  return [0, 1, 2].map((offset) => Buffer.from(text.slice(offset)).toString("base64").slice(0, -4));
}

/** A running client may remove or replace a file at any time. */
function unlessGone(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
}

async function contentsOf(path: string): Promise<string[]> {
  const entry = await stat(path).catch(unlessGone);
  if (entry?.isFile()) return [(await readFile(path, "latin1").catch(unlessGone)) ?? ""];
  if (!entry?.isDirectory()) return [];
  return (await Promise.all(((await readdir(path).catch(unlessGone)) ?? []).map((name) => contentsOf(join(path, name))))).flat();
}

/** Searches a store, which is a file or a directory, and the copies beside it. A record in base64 may hold a payload in base64. */
export async function holds(store: string, text: string): Promise<boolean> {
  const forms = [text, ...inBase64(text), ...inBase64(text).flatMap(inBase64)];
  const names = (await readdir(dirname(store))).filter((name) => name.includes(basename(store)));
  const contents = await Promise.all(names.map((name) => contentsOf(join(dirname(store), name))));
  return contents.flat().some((content) => forms.some((form) => content.includes(form)));
}
