// Package history checks what clients saw against the server's guarantees. A Recorder collects
// the events of all devices in one order. A Checker reads them, and reports violations at any
// time and missing events once the system is at rest.
//
// The order is causal. A client's action (a send, an ack, a read) is recorded before it is
// written to the socket, and a response after it is read. So if event a made event b possible,
// a comes before b.
//
// The checks, with the numbers of their promises in docs/guarantees.md:
//
//   - accepted once (2): every sent of an id has the same order and time, all
//     but the first are duplicates, and the first of a first attempt is not; no
//     id has two seqs
//   - nothing lost (1, 4): at rest, what was sent has reached every device of
//     the recipient and every other device of the sender; and whenever a
//     connection is drained, what was stored before it began, and not acked by
//     this device, has come on it, also where it had come before
//   - dropped only if acked (4): with [Checker.AllowDrops], a device may lack what
//     another device of its user has acked, if drained has told it of as many
//   - nothing invented (5): what is delivered was sent, to this conversation,
//     with this payload, and an attempt at it was not refused
//   - nothing twice (2): no delivery at or below what hello.acked named, or
//     where a stream was to begin, or an ack that was answered; none twice on
//     one connection, and a repeated one is the same in every field
//   - order (3): seq rises on every connection and over first deliveries;
//     order is contiguous from 1 per direction, rises on every device, follows
//     each sending device's own order; a seq means the same on all devices
//   - time: rises with order, and is later than whatever the sending device
//     had been delivered before; [Checker.AllowMisdated] and [Checker.WatchClocks]
//     except clocks that are over an hour apart
//   - receipts (6): not before the ack or read they report, never
//     decreasing, and at rest at their final marks
//
// A group has one order for its messages and events, and the events say who was a member
// at each order. In addition to the above:
//
//   - an order is the same message or event on every device of every member
//   - a device gets the entries from the event that added its user to the one that removed
//     it, without gaps but for its own messages, and no others
//   - only members' messages are accepted, and only those of non-members are refused with
//     permission_denied, so the tests must let every member send
//   - a confirmed addition or removal is in the log before any message that was begun later
//   - a group's receipt covers a message only when every other user who was a member at
//     its order has acked or read it, or has been removed
//
// With the setting history, every accepted message is in both users' history, or the group's: once,
// unchanged and in order. Nothing else is. See [Checker.CheckKept].
//
// Across restores, every message that was confirmed before the backup began or after the last restore
// reaches all devices of its recipients, in order, and a direct one under one seq for each restore. No receipt
// lists it as undelivered, and none calls a message delivered that a recipient never got.
//
// A one-time prekey is handed out at most once, and only as a key of the device that uploaded it.
package history
