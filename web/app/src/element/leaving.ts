// Notes the logouts that have begun, so that the next page finishes a logout that a crash has cut short. The loader includes this file.
// A note is a database of its own, because a browser writes localStorage to the disk only seconds later.
import { completionOf, databasesOf, eraseDatabase, readRecord, resultOf } from "./erase";

/** Begins the name of a note, which ends with the user's id. No user's prefix has a colon. */
function prefixOfNotes(server: string): string {
  return `${server} leaving:`;
}

/** Resolves once the note is on disk. A key in localStorage stands in until then, because a page that closes at once cannot open a database. */
export async function noteLogout(server: string, user: string): Promise<void> {
  const name = prefixOfNotes(server) + user;
  try {
    localStorage.setItem(name, "");
  } catch {
    // The database may have room, although localStorage is full.
  }

  const opening = indexedDB.open(name);
  opening.onupgradeneeded = () => opening.result.createObjectStore("records");
  const db = await resultOf(opening);
  const tx = db.transaction("records", "readwrite", { durability: "strict" });
  tx.objectStore("records").put(true, "leaving");
  db.close(); // which lets the transaction finish
  await completionOf(tx);
  localStorage.removeItem(name);
}

/** Resolves once no crash can bring the note back, which would erase the user's next login. */
export async function removeNote(server: string, user: string): Promise<void> {
  const name = prefixOfNotes(server) + user;
  localStorage.removeItem(name);
  await eraseDatabase(name);
}

/** Returns the users whose logout has begun and not finished. */
export async function notedLogouts(server: string): Promise<string[]> {
  const prefix = prefixOfNotes(server);
  const names = new Set(Object.keys(localStorage).filter((key) => key.startsWith(prefix)));
  for (const name of await databasesOf(prefix)) {
    // Another tab may have deleted the database meanwhile.
    if (await readRecord(name, "leaving").catch(() => false)) names.add(name);
  }
  return [...names].map((name) => name.slice(prefix.length));
}
