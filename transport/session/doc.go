// Package session implements the client protocol between a connection and the
// user actors. A Gateway runs on one event loop and starts no goroutine. It locks
// only what it shares with those of other loops: see Connect. Its owner may run a worker
// that checks tokens: see tokenChecks.
//
// # States
//
//	Opened ─▶ awaitingHello ─ hello ─▶ attaching ─ Attached ─▶ attached ─▶ closing
//	                                                             │
//	                            pulling ◀── gap, lag ── live ◀───┘ last page
//
// Closed ends a session in any state. A live session is hibernated after 2 s
// without events, or later if it has sent a read (see reads). Its heartbeats do not wake it (see pings). The frames written
// to a connection in one round of the loop go out as one WebSocket message.
//
// # Sends
//
// Each send carries its number in the session, and the number of the session's
// previous send to the same user that was not permanently refused. So the
// recipient's actor can tell when one is missing. After a retryable refusal, the
// session refuses later sends to that user until the client repeats that id.
// Reading pauses at the limit of sends in flight, and between hello and welcome;
// frames that were already read wait. After a change of leader the session repeats
// its sends: see retrier. While its own actor has forgotten it, its sends wait.
//
// With rules for users or a before-send hook, a numbered send first waits for its verdict: see reviews.
//
// # Overload
//
// Hellos, reattachments and watches wait when too many are unanswered: see attachWindow. A session
// for which an entry waits attaches ahead of the others: see rolls. New sends pass the node's
// overload.Limiter; those that the session repeats, and other frames, do not.
//
// # Groups
//
// Sends and typing may name a group. They go to the group's
// actor with the user's account, and a group has a send sequence as a user does.
// Reads go to the user's own actor, and group entries arrive in its mailbox.
//
// # Channels
//
// A session may subscribe to channels. Their posts bypass the
// mailbox: see subscriptions, and feeds.
//
// # Delivery
//
// Each pushed entry names the one before it. If that is not the last entry
// written, one was lost on the way: the session drops the push and pulls from the
// last entry that it wrote. It also drops pushes while the client does not read,
// and pulls once the connection has drained. An entry of an unknown kind closes
// the session. Sessions with long backlogs take turns: see pullWindow.
// Entries follow the speed of the link, so that answers get through: see pacer.
//
// # Acks
//
// An ack has no response, and can be lost when its shard changes leader. A
// session repeats its cursor when it attaches again. For a session that has
// ended, finalAcks does.
//
// # Adding a frame
//
// dispatch.go routes both directions: Gateway.dispatch takes client frames and
// Gateway.Deliver takes messages from actors. Give the feature a handler type
// like presence, and add a case to each. State that must survive belongs in the
// hibernated record, or must make session.canHibernate false.
package session
