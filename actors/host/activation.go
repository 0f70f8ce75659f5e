package host

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/notices"
	"github.com/rookery-im/rookery/actors/host/internal/runner"
)

// activation is an actor in memory. It outlives restarts; only its core is loaded again.
type activation struct {
	author
	shard   *Shard
	record  uint32 // its number in actorTable.records
	slot    uint32 // its place in actorTable.slots
	base    []byte // the prefix of its rows
	process process

	state    activationState
	busy     bool // the loop is in actorTable.run for this actor
	inputs   inputQueue
	handling handling
	deferred *deferredAck // the ack that the actor has yet to apply, or nil
	usage    usage

	// The core, and what the host has noted of it after its last step.
	core     actor.Core // nil until it is loaded, while a worker has it, and after a panic
	status   runner.Status
	conns    []uint64 // the connections that are attached or parked
	sessions int      // how many of conns are sessions

	// inline is where base and conns begin, so that most activations are one allocation.
	inline struct {
		base  [40]byte
		conns [1]uint64
	}
}

// activationState has its transitions in the package comment.
type activationState uint8

const (
	running   activationState = iota
	loading                   // a worker reads its rows, or runs its step
	suspended                 // it has panicked, and restarts once its batches are settled
	stopping                  // it is quarantined, and stops once its batches are settled
)

// ready reports whether the actor would run an input at once.
func (a *activation) ready() bool { return !a.busy && a.state == running }

// attachments returns the attachments of the loaded core. If the core fails, the actor is about to lose them.
func (a *activation) attachments() (list []actor.Attachment, ok bool) {
	o := a.shard.call(a.id, nil, func() error {
		list = a.core.Attachments()
		return nil
	})
	return list, a.shard.succeeded(a.id, o)
}

// noteAttachments records which connections must be told if the core is discarded.
func (a *activation) noteAttachments(list []actor.Attachment) {
	a.conns, a.sessions = a.conns[:0], 0
	for _, att := range list {
		a.conns = append(a.conns, att.Conn)
		if !att.Parked() && !att.Ending {
			a.sessions++
		}
	}
}

// dropAttachments tells the connections of a discarded core to attach again. It
// also tells watchers that the user is offline, in case no device comes back.
func (a *activation) dropAttachments(out *notices.List) {
	for _, conn := range a.conns {
		out.Lost(conn, a.id)
	}
	if a.sessions > 0 {
		now := a.shard.cfg.Now()
		out.Add(func(notices.Gateway) { a.shard.announce(a.id, false, now) })
	}
	a.conns, a.sessions = nil, 0
}

// waitingRequests returns the queued inputs whose senders wait for an answer.
func (a *activation) waitingRequests() []notices.Request {
	var list []notices.Request
	if a.handling.onWorker {
		list = notices.AppendRequest(list, a.id, a.handling.input.Traits())
	}
	for _, in := range a.inputs.waiting {
		list = notices.AppendRequest(list, a.id, in.Traits())
	}
	return list
}

// stop ends the activation at once, and drops its queued inputs.
func (a *activation) stop() {
	a.state, a.inputs = stopping, inputQueue{}
	a.shard.engine.stop(a)
}
