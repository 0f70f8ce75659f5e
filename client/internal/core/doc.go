// Package core is the SDK's state machine. It decides when to connect, and what to
// send, store and deliver. It is single-threaded and pure: Step takes time,
// randomness and events as inputs, and returns ordered effects. Package client owns
// the sockets, the store and the clock.
//
// # Parts
//
// Machine passes each input, frame and timer to the part that it concerns. Each part's
// struct begins with the other parts that it uses. None of them calls the Machine.
//
//	env         the configuration; the step's time, randomness and effects
//	auth        the device and its tokens
//	connection  the states below, the choice of a node, heartbeats and the session
//	outbox      messages without a result, in one lane for each conversation
//	inbox       events that are not taken yet, the cursor and acks; loans.go lends several at once
//	reads       read marks that the server may not have
//	channels    subscriptions, and the position in each
//
// # States
//
//	backoff ──── time ────▶ asking (a token) ─▶ dialling ─▶ greeting ─ welcome ─▶ online
//	   ▲                        │                   │           │                  │ │
//	   │◀───────────────────────┴───── failed ──────┴───────────┴──── Lost ────────┘ │ goAway
//	   │◀──────────────────────────────────────────────────────────── Lost ── leaving ◀
//	any ─ Close, 4100, 4102, 4103, no token to be had ─▶ stopped
//
// The asking state is skipped while the stored token is valid.
//
// # Order of effects
//
// The shell performs the effects of one or more steps in this order: all Writes as
// one batch, a sync if any of them asks for it, then the rest. So no frame or reply
// precedes the write that it depends on:
//
//   - a message is synced before it goes out and before its id is returned;
//   - the cursor is synced before an ack or hello.acked reports it;
//   - an event is recorded as taken before the next one is delivered.
//
// # Invariants
//
//  1. A message is in the outbox from Queue until its result is known and, where
//     no caller waits for it, until the event of its result is taken.
//  2. Within a lane (a conversation) what is in flight comes before what waits,
//     unless the lane is held; a held lane sends nothing until all its
//     answers are in, and then begins with its oldest.
//  3. cursor <= received: only delivered events are taken.
//  4. An ack never passes what this connection has delivered, though the cursor
//     may: it counts what an earlier connection had delivered as well.
package core
