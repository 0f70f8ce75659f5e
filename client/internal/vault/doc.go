// Package vault keeps a user's account key and chat history on the server, encrypted under a
// recovery key. It does no I/O. The Go SDK links it, and the TypeScript SDK loads it in the same
// WebAssembly module as package e2ee. docs/recovery.md specifies the format.
//
// A Machine belongs to one e2ee.Machine, and neither is safe for concurrent use. The SDK calls this
// package's Flush just before each Flush of the other, and carries out the Effects:
//
//   - It stores Writes in the same atomic write as those of package e2ee. The write must be durable
//     before a Call starts.
//   - It makes each Call once, and passes the outcome to Answer. The machine retries by itself.
//   - It calls Flush again at Wake.
//
// The SDK passes every message that it delivers or has sent to Record. The message joins the pending
// list, and a later round moves it into the vault.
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
package vault
