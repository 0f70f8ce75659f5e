// Package vault keeps a user's account key and chat history on the server, encrypted under a
// recovery key. It does no I/O. The Go SDK links it, and the TypeScript SDK loads it in the same
// WebAssembly module as package e2ee. docs/internals/encryption.md specifies the keys and the header.
//
// A Machine belongs to one e2ee.Machine, and neither is safe for concurrent use. The SDK calls
// FlushWith in place of the other's Flush, and carries out the effects as package e2ee demands. So the
// records of both are in one atomic write, which is durable before a call starts. The SDK makes each
// of this package's Calls once, and passes the outcome to Answer; the machine retries by itself.
//
// The SDK passes every item that it delivers to Record, and every accepted message to RecordSent. The
// message joins the pending list, and a later round moves it into the vault.
//
// # Jobs and rounds
//
// The machine runs one job at a time: an application's Request, or a save that has become due. A job
// begins by fetching the vault, and begins again if another device writes first. A round is the part
// of a job that writes. It uploads new files, replaces the header, and only then shortens the
// pending list, so a crash at any step loses nothing.
//
// A device does not keep the history. For each file of the vault it keeps an index, which tells it
// whether the vault has a message, and which files a deletion concerns.
//
// # The manifest
//
// The manifest is JSON. Its bytes are base64, and its times are Unix milliseconds.
//
//   - vault is a random name, which changes when the vault is overwritten.
//   - serial rises with each write, and generation with each data key.
//   - holders are the numbers of the devices that may have the data key.
//   - secrets has the account key, pinned and verified keys, encrypted groups and accepted contacts.
//     Above 16 KiB, secretsFile names a file with them.
//   - files are the history files: id, key, size of the text, number of messages, and when the first message expires.
//   - mediaFrom is the server's clock before which the files of messages are no longer listed.
//   - evicted counts the messages that have left at the limit, and lost those that have left with missing files.
//   - savedAt is the time of the write, and paidUntil the time up to which uploads have used their allowance.
//
// # History files
//
// Each file has at most 512 KiB of lines. Files may overlap, so a reader sorts the lines and keeps one for
// each conversation, sender and id. A line with the field note is not a message. The notes are:
//
//   - message: the message replyTo must stay out of the vault.
//   - chat, oldest: the conversation up to time must stay out, except its last timer, because the user has
//     cleared the conversation or the vault was full.
//   - replaced: a timer with this time must stay out, because a timer with an earlier time has followed it.
//   - cannotRead, canRead: whether the user in unreadableFor can read the message replyTo. canRead is final.
//   - mark: the mark named replyTo has the value order. The highest value counts.
package vault
