package raftlog

import (
	"errors"
	"slices"
	"sort"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// RaftGroup is one Raft group's part of the log. It implements raft.Storage.
//
// It keeps working after the log has failed, because its content is still what was written and
// Raft panics on storage errors. Append and Sync report the failure.
type RaftGroup struct {
	// Immutable.
	id  uint32
	log *Log

	// Guarded by log.mu.
	hardState  hardState
	checkpoint Checkpoint // ConfState is nil until there is one
	last       uint64
	spans      []span      // ascending: entries after the checkpoint, and retained ones before it
	terms      []termStart // their terms, ascending
	tail       []*raftpb.Entry
	tailBytes  int
	staged     uint64 // last, including this round's staged entries
	round      uint64
	rewrites   uint64 // how often entries were replaced
	hold       hold
}

var _ raft.Storage = (*RaftGroup)(nil)

// span locates the frame that holds the entries from index up to the next span.
type span struct {
	index uint64
	at    position
}

// termStart gives the term of the entries from index up to the next termStart.
type termStart struct{ index, term uint64 }

// InitialState returns the hard state and the checkpoint's ConfState.
// A checkpoint implies a commit index and a term, so that one that begins a
// group, or was received from a leader, needs no hard state of its own.
func (g *RaftGroup) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	g.log.mu.Lock()
	defer g.log.mu.Unlock()
	conf := new(raftpb.ConfState)
	if g.checkpoint.ConfState != nil {
		conf = proto.Clone(g.checkpoint.ConfState).(*raftpb.ConfState)
	}
	hs := g.effectiveHardState()
	if hs == (hardState{}) {
		return nil, conf, nil
	}
	return hs.message(), conf, nil
}

func (g *RaftGroup) effectiveHardState() hardState {
	hs := g.hardState
	if hs.term < g.checkpoint.Term {
		hs.term, hs.vote = g.checkpoint.Term, 0
	}
	hs.commit = max(hs.commit, g.checkpoint.Index)
	return hs
}

// Entries returns entries lo to hi-1, at least one, and no more than maxSize
// encoded bytes of them. It may wait for the disk, but no other call waits for it.
func (g *RaftGroup) Entries(lo, hi, maxSize uint64) ([]*raftpb.Entry, error) {
	g.log.mu.Lock()
	defer g.log.mu.Unlock()
	for {
		if ents, ok, err := g.cached(lo, hi, maxSize); ok {
			return ents, err
		}
		if ents, err := g.readEntries(lo, hi, maxSize); !errors.Is(err, errMoved) {
			return ents, err
		}
	}
}

// Cached is like Entries, but returns false instead of reading the disk.
func (g *RaftGroup) Cached(lo, hi, maxSize uint64) (ents []*raftpb.Entry, ok bool, err error) {
	g.log.mu.Lock()
	defer g.log.mu.Unlock()
	return g.cached(lo, hi, maxSize)
}

func (g *RaftGroup) cached(lo, hi, maxSize uint64) (ents []*raftpb.Entry, ok bool, err error) {
	first := g.tailFirst()
	switch {
	case lo < g.first():
		return nil, true, raft.ErrCompacted
	case lo > g.last || hi > g.last+1:
		return nil, true, raft.ErrUnavailable
	case lo >= hi:
		return nil, true, nil
	case lo < first:
		return nil, false, nil
	}
	return slices.Clip(limitSize(g.tail[lo-first:hi-first], maxSize)), true, nil
}

// Term returns the term of entry i, from the one before the first to the last.
func (g *RaftGroup) Term(i uint64) (uint64, error) {
	g.log.mu.Lock()
	defer g.log.mu.Unlock()
	switch {
	case i < g.first()-1:
		return 0, raft.ErrCompacted
	case i > g.last:
		return 0, raft.ErrUnavailable
	}
	return g.term(i), nil
}

func (g *RaftGroup) term(i uint64) uint64 {
	if i == g.checkpoint.Index {
		return g.checkpoint.Term
	}
	if i == g.hold.index {
		return g.hold.term
	}
	n := sort.Search(len(g.terms), func(n int) bool { return g.terms[n].index > i })
	if n == 0 {
		return 0
	}
	return g.terms[n-1].term
}

// LastIndex returns the index of the last entry, or the checkpoint's.
func (g *RaftGroup) LastIndex() (uint64, error) {
	g.log.mu.Lock()
	defer g.log.mu.Unlock()
	return g.last, nil
}

// FirstIndex returns the index after the checkpoint, or an earlier one if entries are
// retained.
func (g *RaftGroup) FirstIndex() (uint64, error) {
	g.log.mu.Lock()
	defer g.log.mu.Unlock()
	return g.first(), nil
}

// first returns the first readable index. Raft also asks for the term of the entry before it,
// which must be the checkpoint, the hold or a retained entry.
func (g *RaftGroup) first() uint64 {
	if len(g.spans) == 0 || g.spans[0].index > g.checkpoint.Index || !g.shared() {
		return g.checkpoint.Index + 1
	}
	if g.held() && g.spans[0].index == g.hold.index+1 {
		return g.spans[0].index
	}
	return g.spans[0].index + 1
}

// shared reports whether the group has replicas elsewhere, which may be behind.
func (g *RaftGroup) shared() bool {
	c := g.checkpoint.ConfState
	return g.held() || len(c.GetVoters())+len(c.GetLearners())+len(c.GetVotersOutgoing()) > 1
}

// Snapshot returns the checkpoint's metadata, without data.
func (g *RaftGroup) Snapshot() (*raftpb.Snapshot, error) {
	g.log.mu.Lock()
	defer g.log.mu.Unlock()
	conf := new(raftpb.ConfState)
	if g.checkpoint.ConfState != nil {
		conf = proto.Clone(g.checkpoint.ConfState).(*raftpb.ConfState)
	}
	return &raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		ConfState: conf,
		Index:     new(g.checkpoint.Index),
		Term:      new(g.checkpoint.Term),
	}}, nil
}

// tailFirst is the index of the first entry in memory, last+1 if none is.
func (g *RaftGroup) tailFirst() uint64 { return g.last + 1 - uint64(len(g.tail)) }

// findSpan returns the span that holds entry i.
func (g *RaftGroup) findSpan(i uint64) int {
	return sort.Search(len(g.spans), func(n int) bool { return g.spans[n].index > i }) - 1
}

// spanEnd returns the first index after span i.
func (g *RaftGroup) spanEnd(i int) uint64 {
	if i+1 < len(g.spans) {
		return g.spans[i+1].index
	}
	return g.last + 1
}

// beginEntries records that entries from first on are at that position, replacing any that the
// log held. The caller then calls addTerm for each entry.
func (g *RaftGroup) beginEntries(first uint64, at position) {
	if first <= g.last {
		g.rewrites++
		g.dropTail(first)
		n := sort.Search(len(g.spans), func(n int) bool { return g.spans[n].index >= first })
		g.spans = g.spans[:n]
		n = sort.Search(len(g.terms), func(n int) bool { return g.terms[n].index >= first })
		g.terms = g.terms[:n]
		g.last = first - 1
	}
	g.spans = append(g.spans, span{first, at})
}

// addTerm records one more entry.
func (g *RaftGroup) addTerm(term uint64) {
	g.last++
	if n := len(g.terms); n == 0 || g.terms[n-1].term != term {
		g.terms = append(g.terms, termStart{g.last, term})
	}
}

// dropTail drops the cached entries from first on. Raft holds slices of the tail, so elements
// are never overwritten: the next append copies.
func (g *RaftGroup) dropTail(first uint64) {
	keep := uint64(0)
	if from := g.tailFirst(); first > from {
		keep = min(first-from, uint64(len(g.tail)))
	}
	g.account(g.tail[keep:], -1)
	g.tail = g.tail[:keep:keep]
}

// addTail caches entries that follow the tail.
func (g *RaftGroup) addTail(ents []*raftpb.Entry) {
	g.tail = append(g.tail, ents...)
	g.account(ents, 1)
}

// evict drops the oldest entries from memory until at most keep bytes are left.
func (g *RaftGroup) evict(keep int) {
	n, left := 0, g.tailBytes
	for ; n < len(g.tail) && left > keep; n++ {
		left -= memorySize(g.tail[n])
	}
	g.account(g.tail[:n], -1)
	g.tail = slices.Clone(g.tail[n:])
}

func (g *RaftGroup) account(ents []*raftpb.Entry, sign int) {
	for _, e := range ents {
		g.tailBytes += sign * memorySize(e)
		g.log.tailBytes += sign * memorySize(e)
	}
}

// install moves the group's beginning to the checkpoint.
func (g *RaftGroup) install(s savedCheckpoint) {
	c := s.Checkpoint
	if c.Reset {
		g.hardState = hardState{}
	}
	c.Reset = false
	g.checkpoint = c
	if s.replaces {
		g.rewrites++
		g.hold = hold{}
		g.dropTail(0)
		g.spans, g.terms, g.last = nil, nil, c.Index
		return
	}
	if over := c.Index + 1; over > g.tailFirst() {
		n := min(over-g.tailFirst(), uint64(len(g.tail)))
		g.account(g.tail[:n], -1)
		g.tail = slices.Clone(g.tail[n:])
	}
	if g.shared() {
		return // earlier entries are retained for followers until their segment is dropped
	}
	if c.Index >= g.last {
		g.spans, g.terms = nil, nil
		return
	}
	g.forget(g.findSpan(c.Index + 1))
}

// trim forgets what is in segments before that one.
func (g *RaftGroup) trim(oldest uint32) {
	if len(g.spans) > 0 && g.spans[0].at.seg < oldest {
		g.forget(sort.Search(len(g.spans), func(n int) bool { return g.spans[n].at.seg >= oldest }))
	}
}

// forget drops the first n spans and their terms.
func (g *RaftGroup) forget(n int) {
	if n <= 0 {
		return
	}
	if g.spans = slices.Clone(g.spans[n:]); len(g.spans) == 0 {
		g.spans, g.terms = nil, nil
		return
	}
	first := g.spans[0].index
	if n := sort.Search(len(g.terms), func(n int) bool { return g.terms[n].index > first }); n > 1 {
		g.terms = slices.Clone(g.terms[n-1:])
	}
}

// replaces reports whether the checkpoint replaces the log, because the log ends before it or
// has another term there.
func (g *RaftGroup) replaces(c Checkpoint) bool {
	return c.Index > g.last || c.Index > g.checkpoint.Index && g.term(c.Index) != c.Term
}

// state returns the group's record for a state frame.
func (g *RaftGroup) state() groupState {
	return groupState{
		group:      g.id,
		hardState:  g.hardState,
		last:       g.last,
		checkpoint: g.checkpoint,
		saved:      g.checkpoint.ConfState != nil,
	}
}

// entryOverhead is what an entry takes in memory besides its data: the
// message, its scalars, and its slot in the tail.
const entryOverhead = 136

func memorySize(e *raftpb.Entry) int { return entryOverhead + len(e.GetData()) }

// limitSize returns the longest prefix of at most maxSize encoded bytes, and at least one
// entry.
func limitSize(ents []*raftpb.Entry, maxSize uint64) []*raftpb.Entry {
	var size uint64
	for i, e := range ents {
		if size += entrySize(e); size > maxSize && i > 0 {
			return ents[:i]
		}
	}
	return ents
}

// entrySize is proto.Size of an entry whose fields are all set, as raft's are,
// without reflection.
func entrySize(e *raftpb.Entry) uint64 {
	n := uint64(2) // the type
	n += 1 + uvarintBytes(e.GetTerm()) + 1 + uvarintBytes(e.GetIndex())
	if d := uint64(len(e.GetData())); d > 0 {
		n += 1 + uvarintBytes(d) + d
	}
	return n
}

func uvarintBytes(v uint64) uint64 {
	n := uint64(1)
	for ; v >= 0x80; v >>= 7 {
		n++
	}
	return n
}
