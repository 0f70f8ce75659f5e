package shard

import (
	"errors"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// Limits of the reads of the log. Each returns up to maxMessageBytes, or one larger entry.
const (
	// maxLogReads limits the reads of a Set that are running or whose entries wait for Raft.
	maxLogReads = 16
	// maxGroupLogReads limits the reads of a group, including queued ones. Further reads are
	// dropped, and Raft asks again.
	maxGroupLogReads = 8
)

// diskStorage is a Log.Storage whose Entries may wait for the disk. See raftlog.RaftGroup.
type diskStorage interface {
	raft.Storage
	Cached(lo, hi, maxSize uint64) (entries []*raftpb.Entry, ok bool, err error)
	Hold(index uint64) bool
}

// loopStorage is the storage that Raft calls on the loop. It never reads the disk.
type loopStorage struct {
	diskStorage
	set   *Set
	group uint32

	reads   []*logRead
	inReady bool // RawNode.Ready is the caller
}

// logRead is a read of the entries from lo on. It is queued, then running, then finished.
type logRead struct {
	storage *loopStorage
	lo, hi  uint64
	entries []*raftpb.Entry // nil until the read has finished
	expires uint64          // the tick at which unused entries are dropped
}

// Entries returns entries that are in memory, and queues a read of others. Raft cannot wait for
// a storage, so each of its three callers gets the answer that makes it try again later.
func (l *loopStorage) Entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	if entries, ok, err := l.Cached(lo, hi, maxSize); ok {
		return entries, err
	}
	if !l.inReady && maxSize != maxMessageBytes {
		// Raft searches the unapplied entries before it campaigns, and does not campaign if
		// one is a configuration change. An unread entry may be such a change.
		return []*raftpb.Entry{{Type: raftpb.EntryConfChange.Enum()}}, nil
	}
	if entries := l.take(lo, hi); len(entries) > 0 || l.inReady {
		return entries, nil // without entries, the Ready applies nothing
	}
	return nil, raft.ErrCompacted // Raft sends nothing, because bootStorage has no snapshot
}

// take returns the entries of a finished read, or else makes sure that they will be read.
func (l *loopStorage) take(lo, hi uint64) []*raftpb.Entry {
	if i := slices.IndexFunc(l.reads, func(r *logRead) bool { return r.lo == lo }); i >= 0 {
		r := l.reads[i]
		if r.entries == nil {
			return nil
		}
		l.set.logReads.end(r)
		// A new leader may have replaced the entries. If the last one still has its term, all are unchanged.
		n := min(uint64(len(r.entries)), hi-lo)
		if term, err := l.Term(lo + n - 1); err == nil && term == r.entries[n-1].GetTerm() {
			return r.entries[:n:n]
		}
	}
	if len(l.reads) < maxGroupLogReads {
		r := &logRead{storage: l, lo: lo, hi: hi}
		l.reads, l.set.logReads.queued = append(l.reads, r), append(l.set.logReads.queued, r)
	}
	return nil
}

// owner returns the storage's group, or nil if that has been stopped or restarted.
func (l *loopStorage) owner() *RaftGroup {
	if g := l.set.groups[l.group]; g != nil && g.log == l && l.set.err == nil {
		return g
	}
	return nil
}

// logReads are the reads of a Set. They start in the order of their requests.
type logReads struct{ queued, started []*logRead }

func (q *logReads) startable() bool { return len(q.queued) > 0 && len(q.started) < maxLogReads }

// start starts as many reads as the limit allows.
func (q *logReads) start() {
	for q.startable() {
		r := q.queued[0]
		q.queued = slices.Delete(q.queued, 0, 1)
		g := r.storage.owner()
		if g == nil || r.lo != g.applied+1 && len(r.followers(g)) == 0 {
			q.end(r)
			continue
		}
		q.started = append(q.started, r)
		g.set.background.job(WorkRead, func() func() {
			entries, err := r.storage.diskStorage.Entries(r.lo, r.hi, maxMessageBytes)
			return func() { q.finish(r, entries, err) }
		})
	}
}

// finish makes Raft ask for the entries again.
func (q *logReads) finish(r *logRead, entries []*raftpb.Entry, err error) {
	g := r.storage.owner()
	if g == nil || err != nil {
		q.end(r)
		if g != nil && !errors.Is(err, raft.ErrCompacted) && !errors.Is(err, raft.ErrUnavailable) {
			g.set.fail(wrapLog("read", err))
		}
		return
	}
	r.entries, r.expires = entries, g.set.ticks+uint64(g.set.config.ElectionTicks)
	g.unquiesce()
	g.markDirty()
	for _, f := range r.followers(g) {
		// A made-up heartbeat response makes Raft send the entries. Raft also counts a response for
		// its quorum, so it only gets one from a follower that it has counted already.
		if !f.RecentActive {
			continue
		}
		m := newHeartbeat(raftpb.MsgHeartbeatResp, f.id, g.Replica(), g.leadTerm)
		_ = g.node.Step(m) // it fails only for an unknown replica
		if f.State == tracker.StateReplicate {
			_ = g.node.Step(m) // the next entries are read while these travel
		}
	}
}

func (q *logReads) end(r *logRead) {
	is := func(other *logRead) bool { return other == r }
	q.started, r.storage.reads = slices.DeleteFunc(q.started, is), slices.DeleteFunc(r.storage.reads, is)
}

// expire drops the entries that Raft has not asked for again.
func (q *logReads) expire(ticks uint64) {
	for _, r := range slices.Clone(q.started) {
		if r.entries != nil && ticks >= r.expires {
			q.end(r)
		}
	}
}

type followerProgress struct {
	id uint64
	tracker.Progress
}

// followers returns the responsive followers that need the entries next.
func (r *logRead) followers(g *RaftGroup) (waiting []followerProgress) {
	g.node.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if g.role != Follower && id != g.Replica() && pr.Next == r.lo && g.active(id) {
			waiting = append(waiting, followerProgress{id, pr})
		}
	})
	return waiting
}

// nextReady returns the group's Ready. It returns false if there is none, or if the only work
// is to apply entries that are still being read.
func (g *RaftGroup) nextReady() (raft.Ready, bool) {
	if !g.node.HasReady() {
		return raft.Ready{}, false
	}
	if g.log == nil {
		return g.node.Ready(), true
	}
	g.log.inReady = true
	rd := g.node.Ready()
	g.log.inReady = false
	empty := rd.SoftState == nil && raft.IsEmptyHardState(rd.HardState) && len(rd.Entries)+len(rd.CommittedEntries)+len(rd.Messages)+len(rd.ReadStates) == 0
	if empty && g.replaying() {
		g.node.Advance(rd)
		return raft.Ready{}, false
	}
	return rd, true
}

// replaying reports whether there are committed entries to apply that may need a read.
func (g *RaftGroup) replaying() bool {
	if g.log == nil {
		return false
	}
	status := g.node.BasicStatus()
	return g.applied < status.GetCommit()
}
