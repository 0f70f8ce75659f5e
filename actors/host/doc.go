// Package host runs the actors of one shard on the node that leads it.
//
// A [Shard] is the shell around the pure cores that package actor describes. It
// finds the actor for an input, loads it from the store if necessary, collects
// the mutations of its steps into batches for the shard's Raft group, and carries
// out their effects once the batch is durable. The event loop owns every shard:
// the package has no lock. The loop never reads the disk: work that misses the cache continues
// with the Loader (package runner for steps, queries.go for effects, fetch for the shard's own rows).
// The parts that need nothing of a Shard are packages under internal.
//
// # One input
//
//	Tell       finds or activates the actor, and runs its step (handling.go); the
//	           mutations and effects join the open batch
//	Flush      proposes the open batch, or asks for a ReadIndex if it changes
//	           nothing; the next batch collects meanwhile
//	Apply      writes the rows, without reading any
//	Committed  carries out the effects, in the order of the steps
//
// A batch is proposed at once if a client waits for it. Otherwise its most urgent write decides how
// long it may wait, up to limits.RideDelay (flush.go and package patience).
// Acks are applied late, so that their receipts can bypass the outbox (deferred.go).
// A disconnect seldom loads its actor (detaches.go).
// Work that leaves the cluster waits in durable queues (jobs.go).
// A term begins with a roll call, which finds the sessions that have yet to attach again (rollcall.go).
//
// # States of an actor
//
//	none        input          -> loading     a worker reads its rows; inputs wait
//	                           -> running     if the cache has them
//	running     input          -> loading     a worker continues a step that misses the cache
//	loading     rows read      -> running
//	running     idle           -> hibernated  a record without pointers keeps its
//	                                          attachments and deadline
//	running     idle           -> none        if there is neither
//	hibernated  input          -> as from none
//	running     panic          -> suspended   state discarded; inputs wait
//	suspended   batch settled  -> running     loaded again
//	running     lasting fault  -> stopping    the quarantine takes its inputs
//	stopping    batch settled  -> none
//	any         Follow         -> none
//
// A quarantine outlasts the activation, and has its own states (type phase).
// The host loads an actor only when no batch that it touched is open or in
// flight. Otherwise the store would lack what the actor has already promised.
//
// # Faults
//
// All code of an actor runs under package guard: steps in package runner, and everything else through
// Shard.call. A failed read of the store stops the shard. A panic fails the one input, and the actor
// restarts (supervise.go). These faults last, and quarantine the actor (quarantine.go):
//
//   - rows that make no sense;
//   - a panic in what cannot be left out: the load, a due tick, a Resume or a step from an outbox;
//   - the fourth panic in 10 s.
//
// The actor's requests are then refused. Steps from outboxes wait in the shard's own rows (parked.go), until the
// actor passes a trial (trial.go) or the operator deletes it (deletion.go). A user's messages do not expire meanwhile (reprieve.go).
//
// # Lost proposals
//
// Dropped means that a batch is certainly not in the log. The host refuses its
// requests, stops every actor that it or a later batch touched, and tells their
// sessions to attach again. A new roll call finds out which of them are left.
// Follow means that the term is over: the outcome of the batch
// in flight is unknown, and the shard keeps nothing in memory.
package host
