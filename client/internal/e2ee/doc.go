// Package e2ee is the end-to-end encryption of one device, without I/O. The Go SDK links it, and
// the TypeScript SDK loads it as WebAssembly. docs/internals/encryption.md specifies the protocol.
// README.md says who is trusted for what, and each rules_*.go file begins with its rules and their reasons.
//
// A Machine sits between an SDK's outbox and inbox and its connection. It is not safe for
// concurrent use. After each method, the SDK calls Flush and carries out the Effects:
//
//   - It stores Writes in the same atomic write as its own change, such as the mailbox cursor
//     that passes an entry. The write must be durable before anything that it produced leaves the
//     device: a ciphertext, an ack or a Call. That is why a crash cannot reuse a key or lose a message.
//   - It adds Sends to its outbox in that same write. The application never sees them.
//   - It makes Calls with the device's token, repeats each until the answer is not retryable, and
//     passes that answer to Answer. It passes a refusal with ReasonQuarantined at once.
//   - It calls Flush again at Wake.
//
// # Sending
//
// The outbox holds plaintext. The SDK calls Encrypt before every transmission of a message, also a
// repeated one, in the order of its conversation. If the result is Wait, the conversation pauses
// until the next Answer or Resume. The SDK passes a devices_mismatch or members_changed to Mismatch
// and then treats it as a retryable refusal. It reports every final result to Settle. A Refusal with
// ReasonQuarantined is retryable too. After ReasonNoReader, ReasonNotApproved or ReasonKeyChanged, the SDK
// refuses the application's later messages in that conversation's outbox as well.
//
// In a direct conversation, the machine's own messages pass those that were never transmitted. A
// group message waits for them, because they carry its key.
//
// # Receiving
//
// The SDK passes each message and group event of the mailbox to Receive, once and in order. If
// Receive takes it, the entry is done with as soon as the Writes are stored, and comes out of Next
// when it is ready. The application gets all Items of Next before the next mailbox entry.
// While the machine is Congested, the SDK keeps the entry back.
//
// A message that cannot be decrypted waits, with what follows it in its conversation, while the
// machine tells the sender and asks for it again. After 2 seconds in a group, or 30 at most, it comes
// out as Unreadable. If it arrives after that, it comes out once more, with Replaces set.
//
// The SDK calls Drained when the backlog has been passed to Receive, and Offline when a connection
// ends. It passes each read mark through ReadLimit, and each welcome's rule to SetForbidden.
//
// # Parts
//
// Machine has the methods for the SDKs, and its parts have the state. Each part's struct begins with
// the other parts that it uses. None of them calls the Machine.
//
//	env         env.go                  the clock, the records, calls and effects
//	            quarantine.go           calls that a quarantined user or group has refused
//	ownAccount  account.go              the device's keys and the account key
//	directory   directory.go, pins.go   users' devices and pinned account keys
//	            authors.go              which messages a new account key may change
//	admins      admins.go, demotions.go who may delete others' messages in a group
//	            target.go               the target that a deletion names in the clear
//	            unannounced.go          why an unannounced member's deletion never counts
//	sessions    sessions.go             Olm sessions and claims of prekeys
//	groups      group.go, groupsend.go  members, epochs and this device's sender keys
//	            former.go               deletions for those who have left
//	senderKeys  senderkeys.go           other devices' sender keys, and the keys of status posts
//	rosters     readers.go              the readers that the application has been shown
//	            invites.go              how a member proves that it had an invitation
//	siblings    siblings.go             what the user's devices pass to each other
//	backlog     backlog.go              whether sends must wait for the mailbox
//	sender      send.go, prepare.go     whether to encrypt, and for which devices
//	sentLog     sent.go                 sent messages, and the machine's own in the outbox
//	resender    resend.go               the sender's side of a repair
//	            copies.go               reports of a former member's deletion
//	inbox       inbox.go, receive.go    entries that wait, and the log of those that were readable
//	repairer    repair.go               the recipient's side of a repair
//	readyQueue  ready.go                the Items for Next
package e2ee
