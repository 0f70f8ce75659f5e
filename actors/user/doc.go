// Package user is the pure core of a user: mailbox, devices, conversations and
// account. A [State] implements actor.Core. It is made of parts, such as index,
// devices and conversations, and each part owns its data.
//
// # Features
//
// What a user can do by REST is divided into features. A feature is one type, which
// holds its tables, and one entry in features(). Package plug is its contract with the actor.
//
// A feature that is not on a message's path has a package below this one, which does not import
// it: contacts, export, keys, profile, statuses and vault. plugged.go is all that they can use of
// a user. The features that work on the mailbox, the devices or the conversations are files
// here, such as blocks.go. Packages directory and pushtoken are actor kinds of their own.
//
// # Reading rows
//
// A step reads a row when it needs it, and never twice; package table has the rule. It holds
// for conversations too. If a read fails, Step returns the error in place of all mutations
// and effects. So does every later step, and the host stops the shard.
//
// If a read needs the disk, the step continues on a worker and the user's later inputs wait. For
// those on a message's path, prefetch.go lets the host read ahead. An answer that needs many rows and changes nothing
// should use the effect actor.ReadRows, which keeps none of them in the actor.
//
// # The mailbox
//
// Each entry has a seq that increases over the user's life. An entry is deleted
// when it expires, or when every device that was linked at its arrival has acked
// it. The device that sent it counts as having acked. Memory holds an index of
// the stored entries, without payloads, and a summary in place of a backlog's (summary.go).
// At a quota, the oldest entries that one
// device has acked are dropped for the others, and unacked ones that predate a device do not count (quota.go).
//
// # Conversations
//
// The recipient owns each direction of a conversation, and gives every accepted
// message the next order. For each sending device it keeps the session and number
// of the last send, and the results of the last limits.IdempotencyWindow sends.
// send.go has the path of a message. Its checks run in this order:
//
//	id is known                           sent, duplicate
//	older session, or predecessor open    out_of_order, retryable
//	payloads do not match the devices     failed_precondition
//	sender is blocked                     sent; the order is spent, nothing is stored
//	a quota is full of unacked entries    mailbox_full, retryable
//	otherwise                             entry, sent, push, copy
//
// The delivered watermark is the highest order up to which every message was
// acked by a device, was read (reads.go) or is listed as undelivered. A message is undelivered
// if it expired, a block discarded it, or the last device that waited for it was
// unlinked. An ack still counts after its device is gone.
//
// While the shard's outbox is full, the core relays nothing. It refuses what can
// be refused (unavailable), holds acks in memory, and postpones expiry.
//
// # Sessions
//
//	linked -Attach-> expected -Pull-> pulling -last Pull-> live -Detach-> linked
//
// Each entry pushed to a live session names the seq before it. A session that
// sees a gap pulls again.
//
// A session begins with its first Pull, not with its Attach. An Attach can be
// delayed by a cut link or a paused node, and arrive after the device has moved
// to another connection. If it displaced the working session, that client would
// be told not to reconnect (4102). A gateway sends no Pull for a connection that
// has closed, so no timeout has to decide what is late. The device still has one
// session: entries go to the one that has begun, recipients refuse sends from
// lower session numbers, and linking and unlinking notify both.
//
// An Attach that resumes a session has begun already. It does not yield to an
// expected session with a higher number until that one pulls. Before that Attach, a new
// leader knows the session from its roll call (rollcall.go).
//
// One case remains. A connection that is dead for its client but still open at its
// gateway does pull, until the gateway closes it limits.AnswerTimeout after hello.
package user
