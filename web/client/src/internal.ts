// What only the web app and <rookery-chat> need of the SDK. It is not among the package's exports, and changes with
// every release. The app imports no other private file, which web/.dependency-cruiser.js checks.
//
// The list and the timelines come from `openChats`. Whatever any chat screen needs belongs there, and not here.

export { appSetup, partsOf, type AppOptions, type AppSetup, type AppSnapshot, type AppTimeline, type Parts } from "./chats/app.js";

// The stored rows, and the pure rules that read them.
export * from "./chats/rules/amend.js";
export * from "./chats/rules/kinds.js";
export * from "./chats/rules/marks.js";
export * from "./chats/rules/markup.js";
export * from "./chats/rules/mentions.js";
export * from "./chats/rules/notices.js";
export * from "./chats/rules/permissions.js";
export * from "./chats/rules/polls.js";
export * from "./chats/rules/positions.js";
export * from "./chats/rules/reports.js";
export * from "./chats/rules/rows.js";
export * from "./chats/rules/spans.js";
export * from "./chats/rules/ticks.js";
export * from "./chats/rules/timers.js";
export * from "./chats/rules/unfetched.js";
export * from "./chats/rules/unread.js";
export * from "./chats/rules/unsent.js";

// The database, for searches, galleries and the end of an account.
export type { Model } from "./chats/model.js";
export { readMessage, type StoredMessage } from "./chats/storage/format.js";
export { IndexedDBStorage, readMessages, storeNames, tablesOf, within, type StoreName } from "./chats/storage/indexeddb.js";
export type { Notes, Written } from "./chats/storage/storage.js";
export { saveChat, type Writer } from "./chats/storage/writer.js";
export { mayInherit } from "./former.js";
export { resultOf } from "./indexeddb.js";
export { get, keys } from "./store.js";

// The server's state, for searches, exports, and the app's own lists of contacts and blocks.
export { erasers } from "./receivers.js";
export { acceptsAsContact, markAccepted, markKnown, requesterOf, settleRequests } from "./chats/requests.js";
export { fetchedMessage, type Side } from "./chats/rules/pages.js";
export { refreshGroup } from "./chats/sync/groups.js";
export { hasMoreOnServer, hasPast, noteHistoryOff, reach } from "./chats/sync/past.js";

// Profiles and typing, where the app needs more than `chats.profile` and `timeline.typing` give.
export { peopleOf, type Person } from "./chats/people.js";
export { typingOf } from "./chats/typing.js";

// Histories that move between devices, and to the vault.
export { completeImport, exported, importMessages, otherTimers } from "./chats/histories.js";
export { inTurn } from "./chats/start.js";
export { markSharer } from "./chats/sync/marks.js";
export { compareWithVault, fillVault, keepOnServer, pointTo, storedHistory, uploadExpiredFiles, withoutLocation } from "./chats/vault.js";
export { historyLine } from "./history.js";

// Files. Only code that is loaded on demand may use `removeLocation` and `canReadCanvas`.
export { downloadFile, type Attachment } from "./chats/files.js";
export { removeLocation } from "./geotag/index.js";
export { canReadCanvas } from "./picture.js";
export const loadPicture = () => import("./picture.js");

// Small helpers.
export { coalesce, patiently, roughly } from "./chats/tasks.js";
export { preloadMachine } from "./machine.js";
export { isGroup, timeOfId } from "./ids.js";
export { hasCode } from "./errors.js";
export { plaintextChecks } from "./plaintext.js";
export { inOneTab } from "./tab-lock.js";
export { accountDeleted, beforeUnlink } from "./login.js";
