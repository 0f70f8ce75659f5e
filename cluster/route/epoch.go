package route

import nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"

// A liveness epoch is a period in which a node ran, and its peers heard from it,
// with no gap of SuspectAfter. Each node counts its own epochs, and states the
// current one in its requests and heartbeats.
//
// A request sent before a gap may arrive after it, because it waited in a link or
// the process was paused. Meanwhile other nodes may have taken over the node's
// shards without knowing its sessions, and a user may have unlinked a device and
// been told that it can no longer send. So after a gap the receiver rejects:
//
//   - sends from an epoch before the gap;
//   - for UnreachableAfter, sends of a session that has not attached in the current
//     term of its user's shard.
//
// The client may retry both. If only the link failed, the sender learns of the gap
// from the rejection.

// advanceEpoch starts an epoch after one that has ended.
func (x *Router) advanceEpoch(ended uint32) { x.epoch = max(x.epoch, ended+1) }

// fenced reports whether a request must be rejected because of a gap, and which
// epoch that gap ended.
func (x *Router) fenced(from uint16, epoch uint32, in nodepb.Input) (ended uint32, fenced bool) {
	ended = x.directory.FencedEpoch(from)
	switch m := in.(type) {
	case *nodepb.Send:
		detached := m.GetCopy() || m.GetTerm() < x.senderTerm(m)
		return ended, epoch <= ended && ended > 0 || detached && x.directory.Recovering(from, x.cfg.Now())
	case *nodepb.Ask:
		return ended, m.GetSend() != nil && epoch <= ended && ended > 0
	}
	return ended, false
}
