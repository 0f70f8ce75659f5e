package shard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/rookery-im/rookery/internal/invariant"
)

// Errors of Propose, Read and Step. The machine gets no call for a refused request.
var (
	ErrNotLeading = errors.New("shard: this replica is not the leader")
	ErrInFlight   = errors.New("shard: a proposal is in flight already")
	ErrOverloaded = errors.New("shard: too much is waiting to be written")
	ErrHandover   = errors.New("shard: a leadership transfer is in progress")
	ErrBroken     = errors.New("shard: storage failed; the node accepts no writes")
	// ErrLog means that the log failed. Once it is repaired, call Set.Resume.
	ErrLog = errors.New("shard: Raft log failed")
	// ErrMessage means that replicas never send each other this type of message.
	ErrMessage = errors.New("shard: unexpected type of Raft message")
	// ErrNoReplica means that this node does not hold the recipient, or that the sender is not
	// on the node that the message came from.
	ErrNoReplica = errors.New("shard: no such replica here")
)

// Role is this replica's role in its group.
type Role uint8

// The roles. The package comment lists the transitions.
const (
	Follower Role = iota
	Elected
	Leading
)

func (r Role) String() string { return [...]string{"follower", "elected", "leading"}[r] }

type stage uint8

const (
	nothing  stage = iota
	queued         // waits for the next round
	proposed       // Raft has it
)

// proposal is a group's single proposal in flight.
type proposal struct {
	stage stage
	token uint64
	data  []byte
	index uint64 // its index, once it was in a Ready
}

// confirmedReads were confirmed by a quorum and wait for index to be applied.
type confirmedReads struct {
	index  uint64
	tokens []uint64
}

// RaftGroup is this node's replica of one Raft group. All methods belong to the loop.
type RaftGroup struct {
	// immutable
	id      uint32
	machine Machine
	set     *Set
	node    *raft.RawNode
	log     *loopStorage // nil if the log is all in memory

	// owned by the loop
	descriptor
	election   electionTimer
	data       []byte      // the encoded descriptor, for the next checkpoint
	snapshotAt *Checkpoint // position of the last completed checkpoint, or nil
	leaving    bool        // the group has removed this replica
	leaderless int         // ticks without a leader
	role       Role
	state      raft.StateType    // as of the last Ready
	term       uint64            // as of the last Ready
	leader     uint64            // replica id, as of the last Ready
	leadTerm   uint64            // the term in which this replica is Elected or Leading
	hardState  *raftpb.HardState // not yet written, or nil
	dirty      bool              // in set.dirty
	queuedWork bool              // in set.intake
	awaitsSync bool              // its Ready is in set.current or set.next
	notices    commitNotices

	campaignDue bool // the only voter campaigns once it has replayed its log
	catchUps    catchUps
	lateOffers  int // offers that were answered after their timeout, since the last transfer that succeeded

	peers        *peers
	heartbeats   heartbeats
	clock        raftClock
	lastActivity uint64 // Set.ticks at the last event other than a heartbeat

	applied, appliedTerm, checkpointed uint64
	conf                               *raftpb.ConfState
	changing                           bool    // a configuration change is pending
	changes                            uint64  // configuration changes applied
	changeIndex                        uint64  // index of the pending change, once it was in a Ready
	barrier                            barrier // leader: see removal.go
	transfer                           leaderTransfer

	proposal  proposal
	queued    []uint64            // reads that wait for the next round
	reads     map[uint64][]uint64 // reads that Raft has, by context
	lastRead  uint64
	exported  uint64 // the highest token of Export that is confirmed
	confirmed []confirmedReads
}

// ID returns the group's number.
func (g *RaftGroup) ID() uint32 { return g.id }

// Replica returns this replica's id.
func (g *RaftGroup) Replica() uint64 { return g.descriptor.id }

// Term returns the highest term that this replica knows.
func (g *RaftGroup) Term() uint64 { return g.term }

// Role returns this replica's role.
func (g *RaftGroup) Role() Role { return g.role }

// Leading reports whether the replica accepts proposals and reads.
func (g *RaftGroup) Leading() bool { return g.role == Leading }

// Leader returns the leader's replica id, or 0 if it is unknown.
func (g *RaftGroup) Leader() uint64 { return g.leader }

// Applied returns the index of the last applied entry.
func (g *RaftGroup) Applied() uint64 { return g.applied }

// Propose queues data as the next entry. The caller may modify data again after the machine's
// Committed, but never after any other outcome. A group has at most one proposal in flight.
func (g *RaftGroup) Propose(token uint64, data []byte) error {
	switch {
	case g.set.err != nil:
		return fmt.Errorf("%w: %w", ErrBroken, g.set.err)
	case g.role != Leading:
		return ErrNotLeading
	case g.proposal.stage != nothing:
		return ErrInFlight
	case g.transfer.running:
		return ErrHandover
	case len(data) == 0:
		return errors.New("shard: empty proposal")
	case g.set.config.Store.Bytes() >= g.set.config.OverlayBound:
		g.set.config.Metrics.drop(dropOverloaded, 1)
		return ErrOverloaded
	}
	g.proposal = proposal{stage: queued, token: token, data: data}
	g.set.config.Metrics.Proposals.Inc()
	g.enqueue()
	return nil
}

// Read asks for confirmation that this replica still leads. All reads of a round share one
// ReadIndex request.
func (g *RaftGroup) Read(token uint64) error {
	switch {
	case g.set.err != nil:
		return fmt.Errorf("%w: %w", ErrBroken, g.set.err)
	case g.role != Leading:
		return ErrNotLeading
	case g.pendingReads() >= g.set.config.Reads:
		g.set.config.Metrics.drop(dropRead, 1)
		return ErrOverloaded
	}
	g.queued = append(g.queued, token)
	g.enqueue()
	return nil
}

// Campaign starts an election now.
func (g *RaftGroup) Campaign() error {
	g.unquiesce()
	err := g.node.Campaign()
	g.markDirty()
	if err != nil {
		return fmt.Errorf("shard: group %d: campaign: %w", g.id, err)
	}
	return nil
}

func (g *RaftGroup) tick() {
	if g.clock.skipTicks > 0 && g.role == Leading {
		g.clock.skipTicks--
	} else {
		g.clock.tick()
	}
	g.maybeResign()
	g.maybeCampaign()
	g.advanceTransfer()
	g.checkRemoved()
	if g.role == Leading && g.barrier.propose(g.applied) { // after a refusal, the next tick tries again
		g.markDirty()
	}
	g.catchUps.tick(g.node, g.applied)
	if (g.set.ticks+uint64(g.id))%uint64(g.set.config.ElectionTicks) == 0 {
		g.set.sender.offerSnapshots(g)
	}
	switch {
	case g.dirty, g.awaitsSync:
	case g.node.HasReady():
		g.markDirty()
		if g.role == Leading { // after a tick, an idle leader's Ready holds heartbeats
			g.clock.alignHeartbeats(g.set.ticks)
		}
	case g.mayQuiesce():
		g.clock.pause(g.election.silent)
	}
}

// maybeResign steps down while a sync is running, when observe cannot. A slow disk must not
// prolong the term of a leader that has lost its quorum.
func (g *RaftGroup) maybeResign() {
	if g.set.syncing && g.role != Follower && g.node.BasicStatus().RaftState != raft.StateLeader {
		g.becomeFollower(dropNotLeading)
	}
}

// markDirty makes the next pass of a round check the group for a Ready.
func (g *RaftGroup) markDirty() {
	if !g.dirty {
		g.dirty = true
		g.set.dirty = append(g.set.dirty, g)
	}
}

// enqueue makes the next round pass the group's queued requests to Raft.
func (g *RaftGroup) enqueue() {
	g.unquiesce()
	if !g.queuedWork {
		g.queuedWork = true
		g.set.intake = append(g.set.intake, g)
	}
}

func (g *RaftGroup) pendingReads() int {
	n := len(g.queued)
	for _, tokens := range g.reads {
		n += len(tokens)
	}
	for _, w := range g.confirmed {
		n += len(w.tokens)
	}
	return n
}

func (g *RaftGroup) idle() bool { return g.proposal.stage == nothing && g.pendingReads() == 0 }

// feed passes the queued proposal and reads to Raft.
func (g *RaftGroup) feed() {
	g.queuedWork = false
	if g.proposal.stage == queued {
		// Raft refuses before it appends, so that a refusal is definite.
		if err := g.node.Propose(g.proposal.data); err != nil {
			g.dropProposal(dropRaft)
		} else {
			g.proposal.stage, g.proposal.data = proposed, nil
		}
		g.markDirty()
	}
	if len(g.queued) > 0 {
		g.lastRead++
		g.reads[g.lastRead], g.queued = g.queued, nil
		g.node.ReadIndex(binary.BigEndian.AppendUint64(nil, g.lastRead))
		g.set.config.Metrics.Reads.Inc()
		g.markDirty()
	}
}

// observe tracks leadership. It runs when a Ready is collected, before its sync: it is always
// safe to step down early.
func (g *RaftGroup) observe(rd *raft.Ready) {
	if rd.SoftState != nil || !raft.IsEmptyHardState(rd.HardState) || len(rd.Entries)+len(rd.CommittedEntries)+len(rd.ReadStates) > 0 {
		g.lastActivity = g.set.ticks
	}
	if rd.SoftState != nil {
		g.state, g.leader = rd.SoftState.RaftState, rd.SoftState.Lead
		g.election.setLeader(g.leader)
	}
	if !raft.IsEmptyHardState(rd.HardState) {
		if rd.HardState.GetTerm() != g.term {
			g.election.silent = 0 // an election is under way, or over
		}
		g.term, g.hardState = rd.HardState.GetTerm(), rd.HardState
	}
	leads := g.state == raft.StateLeader
	if g.role != Follower && (!leads || g.term != g.leadTerm) {
		g.becomeFollower(dropNotLeading)
	}
	if g.role == Follower && leads {
		g.becomeElected()
	}
	g.observeChange(rd.Entries)
	if g.proposal.stage != proposed || g.proposal.index != 0 {
		return
	}
	for _, e := range rd.Entries {
		if e.GetTerm() == g.leadTerm && e.GetType() == raftpb.EntryNormal && len(e.GetData()) > 0 {
			g.proposal.index, g.notices.lastProposed = e.GetIndex(), e.GetIndex()
		}
	}
}

func (g *RaftGroup) becomeElected() {
	g.role, g.leadTerm, g.peers.lastResponse = Elected, g.term, map[uint64]uint64{}
	g.barrier, g.clock.quorumTicks = barrier{node: g.node, removed: map[uint64]string{}}, 0
	g.transfer.cooldowns = map[uint64]cooldown{}
}

func (g *RaftGroup) becomeLeading() {
	g.role = Leading
	g.set.config.Metrics.Leading.Inc()
	g.machine.Lead(g.leadTerm)
	if g.set.config.OnLead != nil {
		g.set.config.OnLead(g.id)
	}
}

func (g *RaftGroup) becomeFollower(reason string) {
	was := g.role
	g.role, g.changing, g.transfer, g.clock.skipTicks = Follower, false, leaderTransfer{}, 0
	switch g.proposal.stage {
	case queued:
		g.dropProposal(reason)
	case proposed:
		g.endProposal()
	}
	g.queued, g.confirmed = nil, nil
	clear(g.reads)
	g.catchUps.end()
	if was == Leading {
		g.set.config.Metrics.Leading.Dec()
		g.machine.Follow()
	}
}

func (g *RaftGroup) endProposal() uint64 {
	token := g.proposal.token
	g.proposal = proposal{}
	g.set.config.Metrics.Proposals.Dec()
	return token
}

func (g *RaftGroup) dropProposal(reason string) {
	g.set.config.Metrics.drop(reason, 1)
	g.machine.Dropped(g.endProposal())
}

// apply handles the committed entries and confirmed reads of a synced Ready.
func (g *RaftGroup) apply(rd *raft.Ready) error {
	for _, e := range rd.CommittedEntries {
		if err := g.applyEntry(e); err != nil {
			return fmt.Errorf("shard: group %d: apply entry %d: %w", g.id, e.GetIndex(), err)
		}
	}
	for _, rs := range rd.ReadStates {
		context := binary.BigEndian.Uint64(rs.RequestCtx)
		if tokens := g.reads[context]; len(tokens) > 0 {
			delete(g.reads, context)
			g.confirmed = append(g.confirmed, confirmedReads{rs.Index, tokens})
		}
	}
	g.confirm()
	return nil
}

func (g *RaftGroup) applyEntry(e *raftpb.Entry) error {
	invariant.Check(e.GetIndex() == g.applied+1, "group %d applies entry %d after %d", g.id, e.GetIndex(), g.applied)
	switch e.GetType() {
	case raftpb.EntryNormal:
		if len(e.GetData()) > 0 {
			if err := g.machine.Apply(e.GetIndex(), e.GetTerm(), e.GetData()); err != nil {
				return err
			}
		}
	default:
		if err := g.applyConf(e); err != nil {
			return err
		}
	}
	g.applied, g.appliedTerm = e.GetIndex(), e.GetTerm()
	g.set.appliedSince = true
	if g.changing && g.changeIndex == e.GetIndex() {
		g.changing = false
	}
	if g.role == Elected && e.GetTerm() == g.leadTerm {
		g.becomeLeading()
	}
	g.notifyAllRemoved()
	if g.proposal.stage == proposed && g.proposal.index == e.GetIndex() {
		g.machine.Committed(g.endProposal())
		g.advanceTransfer()
	}
	return nil
}

// confirm releases the reads up to the applied index.
func (g *RaftGroup) confirm() {
	kept := g.confirmed[:0]
	var ready []uint64
	for _, w := range g.confirmed {
		if w.index <= g.applied {
			ready = append(ready, w.tokens...)
		} else {
			kept = append(kept, w)
		}
	}
	g.confirmed = kept
	for _, token := range ready {
		if token&exportRead != 0 {
			g.exported = max(g.exported, token)
			continue
		}
		g.machine.Confirmed(token)
	}
}

// checkpoint is what a checkpoint begun now would save.
func (g *RaftGroup) checkpoint() Checkpoint {
	return Checkpoint{Group: g.id, Index: g.applied, Term: g.appliedTerm, ConfState: g.conf, Data: g.data}
}

// Exact reports whether the store matches the applied index. After a restart the store may be
// ahead until replay catches up.
func (g *RaftGroup) Exact() bool { return g.applied >= g.ahead }

// singleton reports whether this replica is the only voter.
func (g *RaftGroup) singleton() bool {
	return len(g.conf.GetVoters()) == 1 && g.conf.GetVoters()[0] == g.Replica() && len(g.conf.GetVotersOutgoing()) == 0
}

// entryBytes is roughly what entries take in the log.
func entryBytes(entries []*raftpb.Entry) (n int) {
	const overhead = 32
	for _, e := range entries {
		n = min(n+len(e.GetData())+overhead, math.MaxInt/2)
	}
	return n
}
