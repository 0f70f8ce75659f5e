package shard

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// Round does all the work that is ready. It blocks only for appends and fast syncs. It returns
// Err.
func (s *Set) Round() error {
	s.collectResults()
	if !s.closed {
		defer s.logReads.start()
	}
	if s.err != nil || s.closed || s.syncing {
		return s.err
	}
	s.maybeChange() // under load, a sync may be running at the end of every round
	s.feed()
	for s.err == nil && !s.syncing && s.collect() {
		s.commit()
	}
	if s.err == nil && !s.syncing {
		s.maybeChange()
	}
	if s.err == nil {
		s.maybeErase()
	}
	if s.err == nil {
		s.advanceFlush()
		s.maybeCheckpoint()
	}
	return s.err
}

// collectResults handles the results of background work.
func (s *Set) collectResults() {
	if s.closed {
		return
	}
	s.pollSync()
	select {
	case o := <-s.written:
		s.finishCheckpoint(o)
	default:
	}
	s.mu.Lock()
	finished := s.finished
	s.finished = nil
	s.mu.Unlock()
	for _, done := range finished {
		done()
	}
}

// feed passes queued proposals and reads to Raft. It does not run during a sync, so that if
// the sync fails they can be reported as Dropped.
func (s *Set) feed() {
	intake := s.intake
	s.intake = s.spareIntake[:0]
	for _, g := range intake {
		g.feed()
	}
	clear(intake)
	s.spareIntake = intake
}

// collect fills the batch. It returns false if no group has a Ready.
func (s *Set) collect() bool {
	s.batch, s.updates = s.batch[:0], s.updates[:0]
	dirty := s.dirty
	s.dirty = s.spare[:0]
	for _, g := range dirty {
		g.dirty = false
		next, ok := g.nextReady()
		if !ok {
			continue
		}
		s.batch = append(s.batch, ready{g, next})
		rd := &s.batch[len(s.batch)-1]
		g.observe(&rd.Ready)
		if rd.MustSync || g.hardState != nil && slices.ContainsFunc(rd.CommittedEntries, isChange) {
			// A commit index is normally only written with the next entry. That of a
			// configuration change is written before the change is applied. Otherwise a
			// restart would need a majority of the old voters, some of which may be gone.
			s.updates = append(s.updates, Update{Group: g.id, HardState: g.hardState, Entries: rd.Entries})
			g.hardState = nil
		}
	}
	clear(dirty)
	s.spare = dirty[:0]
	return len(s.batch) > 0
}

func isChange(e *raftpb.Entry) bool { return e.GetType() != raftpb.EntryNormal }

// largeBatch is the size from which the committer always syncs. Even a fast disk takes much
// longer for that many bytes than waking the committer does.
const largeBatch = 256 << 10

// commit makes the batch durable and finishes it, either now or when the committer is done.
func (s *Set) commit() {
	if len(s.updates) == 0 {
		s.finish()
		return
	}
	bytes := s.count()
	if err := s.config.Log.Append(s.updates); err != nil {
		s.fail(wrapLog("append", err))
		return
	}
	s.syncs++
	s.syncing = true
	if s.config.Offload != nil {
		here := true
		s.config.Offload(WorkSync, func() {
			s.synced <- s.sync()
			if !here { // an inline run needs no wake-up
				s.wake()
			}
		})
		here = false
		s.pollSync()
		return
	}
	if s.average >= s.config.SlowSync || bytes >= largeBatch {
		s.requests <- struct{}{}
		return
	}
	var r syncResult
	if s.handoff.sync(s.syncs, func() { r = s.sync() }, s.wake) {
		s.config.Metrics.CommitterSyncs.Inc()
	}
	s.syncing = false
	s.afterSync(r)
}

// pollSync handles the result of a background sync, if it has finished.
func (s *Set) pollSync() {
	select {
	case r := <-s.synced:
		s.syncing = false
		s.config.Metrics.CommitterSyncs.Inc()
		s.afterSync(r)
	default:
	}
}

func (s *Set) afterSync(r syncResult) {
	s.config.Metrics.SyncSeconds.Observe(r.took.Seconds())
	// One sync of an eighth of a second keeps a 2 ms limit exceeded for the next
	// fifteen.
	const weight = 8
	s.average += (r.took - s.average) / weight
	if r.err != nil {
		s.fail(wrapLog("sync", r.err))
		return
	}
	if s.err != nil {
		return // the log may have been repaired meanwhile, without this batch
	}
	s.finish()
}

// finish sends and applies a batch that is durable.
func (s *Set) finish() {
	for i := range s.batch {
		rd := &s.batch[i]
		s.send(rd.group, rd.Messages)
	}
	for i := range s.batch {
		rd := &s.batch[i]
		if g := rd.group; mutantEarlyCommit && g.proposal.stage == proposed && g.proposal.index != 0 {
			g.machine.Committed(g.endProposal())
		}
		if len(rd.CommittedEntries) > 0 {
			s.changeCount.Add(1)
		}
		if err := rd.group.apply(&rd.Ready); err != nil {
			s.fail(err)
			return
		}
		rd.group.node.Advance(rd.Ready)
		rd.group.markDirty()
		if g := rd.group; g.campaignDue && !g.replaying() {
			g.campaignDue = false
			if g.singleton() {
				_ = g.Campaign() // or else the election timeout starts one
			}
		}
	}
	clear(s.batch)
	clear(s.updates)
}

// send passes each node its messages, in Raft's order.
func (s *Set) send(g *RaftGroup, messages []*raftpb.Message) {
	if len(messages) == 0 {
		return
	}
	if s.config.Send == nil {
		s.drop(dropNoTransport, len(messages))
		return
	}
	if len(messages) > 1 {
		slices.SortStableFunc(messages, func(a, b *raftpb.Message) int { return cmp.Compare(a.GetTo(), b.GetTo()) })
	}
	for len(messages) > 0 {
		to, n := messages[0].GetTo(), 1
		for n < len(messages) && messages[n].GetTo() == to {
			n++
		}
		if node, ok := g.nodeOf(to); ok {
			s.config.Send(node, g.id, messages[:n:n])
		} else {
			s.drop(dropUnknown, n)
		}
		messages = messages[n:]
	}
}

func (s *Set) count() (bytes int) {
	entries := 0
	for i := range s.updates {
		entries += len(s.updates[i].Entries)
		bytes += entryBytes(s.updates[i].Entries)
	}
	if entries > 0 {
		s.changeCount.Add(1)
	}
	s.logBytes += bytes
	s.config.Metrics.BatchGroups.Observe(float64(len(s.updates)))
	s.config.Metrics.BatchBytes.Observe(float64(bytes))
	s.config.Metrics.Entries.Add(float64(entries))
	return bytes
}
