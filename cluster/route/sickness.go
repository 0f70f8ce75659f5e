package route

import (
	"maps"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/placement/balance"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// A sick node is up, but works so badly that it should not lead any group (a gray failure). There are two kinds:
//
//   - The node's disk or CPU is slow, both against a fixed threshold and compared with the other data nodes.
//     So if all nodes are overloaded, none is sick. Each node measures its own speed, and announces the result.
//   - The node's links to most data nodes are faulty. Every node derives this from the heartbeats of both ends
//     of each link, so the healthy nodes agree even if the sick node cannot receive or cannot send.
//
// If one end of a faulty link is sick, the healthy end gets no handicap (see balance.Handicap). If neither end is sick,
// both ends ask other nodes to take over leadership. A Raft group with replicas on both ends has a third replica, which
// both ends can still reach.

const (
	// SlowSync and SlowCPUWait are the thresholds of a slow disk and of a lack of CPU time.
	SlowSync    = 500 * time.Millisecond
	SlowCPUWait = 40 * time.Millisecond
	// A node is slow only if its disk or CPU wait is at least slowFactor times the median wait of the other data nodes.
	slowFactor = 4
)

// Reading is how long a node typically waits for its disk or for a processor.
type Reading struct {
	Wait time.Duration
	// Excused means that a long Wait currently does not make this node count as slow. Wait is still reported, so that
	// other nodes can compare their own waits with it.
	Excused bool
}

// Sickness is a fault of a node, or of its links with Peers.
type Sickness struct {
	Node       uint16
	Peers      []uint16 // sorted
	Cause      Cause
	Recovering bool // the fault seems to be over, but TrustedAfter has not passed
}

// health contains the faults that the Router knew of when it sent its last heartbeat.
type health struct {
	links     map[uint16]*link // by peer
	slow      verdict          // the verdict on this node's disk and CPU
	disk, cpu persistence

	sick        map[uint16]Sickness
	faultyLinks []Sickness // faulty links between this node and a peer, where neither end is sick
	unanimous   bool       // whether all healthy data nodes agree on which nodes are sick
}

// checkHealth updates all verdicts, and returns the heartbeat's report of them.
func (x *Router) checkHealth(load Load, sinceLast time.Duration) *wirepb.Links {
	// The interval is capped, so that time in which this node was paused does not count against its peers.
	passed := min(sinceLast, 2*HeartbeatEvery)
	strained := passed < sinceLast || load.Overload.Wait() > 0 || load.CPU.Wait >= SlowCPUWait
	millis := func(r Reading) uint32 { return uint32(min(r.Wait, time.Minute).Milliseconds()) }
	report := &wirepb.Links{Health: &wirepb.Health{SyncTime: millis(load.Sync), CpuWait: millis(load.CPU)}}

	peers := x.neededPeers()
	x.checkLinks(report, peers, passed, strained)
	x.checkSpeed(report.GetHealth(), peers, load, min(sinceLast, persistsAfter/2))

	faults := x.findSick(report.GetHealth(), peers)
	blamed := 0
	x.faultyLinks = nil
	for _, peer := range peers {
		l, f := x.links[peer], faults[x.self][peer]
		// The links of a sick node fail and recover at different times. When only the first link has failed, or only
		// the last has yet to recover, the node does not count as sick. The healthy end of that link must still get no
		// handicap.
		isFaultyWithHealthyPeer := f != nil && !x.isSick(peer)
		isOwnFaultNow := isFaultyWithHealthyPeer && !f.GetRecovering() && !x.unsteadyForMost(peer, peers)
		l.blamed = isOwnFaultNow || isFaultyWithHealthyPeer && l.blamed
		if l.blamed {
			blamed++
		}
		if l.blamed && !x.isSick(x.self) {
			x.faultyLinks = append(x.faultyLinks, Sickness{x.self, []uint16{peer}, f.GetCause(), f.GetRecovering()})
		}
	}
	report.Down = blamed > 1 || len(x.sick[x.self].Peers) > 0
	report.Broken = blamed > 0 || report.GetDown()
	return report
}

// checkSpeed updates the verdict on this node's disk and CPU, and adds it to the heartbeat's report.
func (x *Router) checkSpeed(report *wirepb.Health, peers []uint16, load Load, passed time.Duration) {
	standsOut := func(own Reading, threshold time.Duration, millisOf func(*wirepb.Health) uint32) bool {
		if own.Excused || own.Wait < threshold {
			return false
		}
		var others []time.Duration
		for _, peer := range peers {
			if h := x.healthOf(peer); h != nil && !x.isGateway(peer) {
				others = append(others, time.Duration(millisOf(h))*time.Millisecond)
			}
		}
		slices.Sort(others)
		return len(others) > 0 && own.Wait >= slowFactor*others[(len(others)-1)/2]
	}

	before := x.slow.cause
	x.slow.pass(passed)
	if x.disk.holds(standsOut(load.Sync, SlowSync, (*wirepb.Health).GetSyncTime), passed) {
		x.slow.symptom(wirepb.Finding_DISK, true)
	}
	if x.cpu.holds(standsOut(load.CPU, SlowCPUWait, (*wirepb.Health).GetCpuWait), passed) {
		x.slow.symptom(wirepb.Finding_CPU, true)
	}
	if x.slow.cause == wirepb.Finding_NONE {
		return
	}
	if x.slow.cause != before {
		x.cfg.Log.Warn("this node is much slower than the others; asking them to take over leadership", "cause", CauseName(x.slow.cause), "sync", load.Sync.Wait, "cpu_wait", load.CPU.Wait)
	}
	report.Slow = &wirepb.Finding{Cause: x.slow.cause, Recovering: x.slow.recovering()}
}

// healthOf returns a peer's last health report, or nil if the peer is gone or sends no such reports.
func (x *Router) healthOf(peer uint16) *wirepb.Health {
	if n := x.directory.nodes[peer]; n != nil && !x.isGone(peer, x.cfg.Now()) {
		return n.links.GetHealth()
	}
	return nil
}

// unsteadyForMost reports whether a peer was recently silent, as seen by this node and by most other data nodes.
func (x *Router) unsteadyForMost(suspect uint16, peers []uint16) bool {
	margin := 0
	for _, peer := range peers {
		switch h := x.healthOf(peer); {
		case h == nil || peer == suspect || x.isGateway(peer):
		case slices.Contains(h.GetUnsteady(), uint32(suspect)):
			margin++
		default:
			margin--
		}
	}
	return margin > 0 && x.Unsteady(suspect)
}

// linkFaults stores each faulty link twice, once under each of its ends.
type linkFaults map[uint16]map[uint16]*wirepb.Finding

// add records a finding, and merges it with the finding that the link's other end has reported.
func (all linkFaults) add(from, to uint16, f *wirepb.Finding) {
	if all[from] == nil {
		all[from] = map[uint16]*wirepb.Finding{}
	}
	if other := all[from][to]; other != nil {
		f = &wirepb.Finding{Cause: max(f.GetCause(), other.GetCause()), Recovering: f.GetRecovering() && other.GetRecovering()}
	}
	all[from][to] = f
}

// findSick derives the sick nodes from the reports of this node and its peers, and returns all faulty links.
func (x *Router) findSick(own *wirepb.Health, peers []uint16) linkFaults {
	faults, sick := linkFaults{}, map[uint16]Sickness{}
	take := func(from uint16, h *wirepb.Health) {
		if slow := h.GetSlow(); slow != nil {
			sick[from] = Sickness{Node: from, Cause: slow.GetCause(), Recovering: slow.GetRecovering()}
		}
		for _, f := range h.GetLinks() {
			faults.add(from, uint16(f.GetPeer()), f)
			faults.add(uint16(f.GetPeer()), from, f)
		}
	}
	take(x.self, own)
	for _, peer := range peers {
		take(peer, x.healthOf(peer))
	}

	dataNodes := slices.DeleteFunc(append(slices.Clone(peers), x.self), x.isGateway)
	slices.Sort(dataNodes)
	for number, links := range faults {
		s, isSlow := sick[number]
		s.Node, s.Recovering = number, s.Recovering || !isSlow
		others := len(dataNodes)
		for _, peer := range dataNodes {
			if f := links[peer]; peer == number {
				others--
			} else if f != nil {
				s.Peers, s.Cause, s.Recovering = append(s.Peers, peer), max(s.Cause, f.GetCause()), s.Recovering && f.GetRecovering()
			}
		}
		if len(s.Peers) > max(1, others/2) {
			sick[number] = s
		}
	}
	x.sick = sick
	x.unanimous = !slices.ContainsFunc(dataNodes, func(number uint16) bool {
		n := x.directory.nodes[number]
		return !x.isSick(number) && n != nil && n.links != nil && n.links.GetHealth() == nil
	})
	return faults
}

func (h *health) isSick(number uint16) bool {
	_, sick := h.sick[number]
	return sick
}

// Sick returns the sick nodes, sorted by number. It also returns this node's faulty links where neither end is sick.
func (x *Router) Sick() (nodes, links []Sickness) {
	for _, number := range slices.Sorted(maps.Keys(x.sick)) {
		nodes = append(nodes, x.sick[number])
	}
	return nodes, x.faultyLinks
}

// Handicap returns the reasons why other nodes should lead instead of the given node. While the local node is draining,
// a peer whose heartbeats are overdue counts as degraded, so that the drain does not wait for that peer to take over
// leadership.
func (x *Router) Handicap(number uint16) (h balance.Handicap) {
	if x.directory.Draining(x.self) && x.directory.Suspect(number, x.cfg.Now()) {
		h = balance.Degraded
	}
	n := x.directory.nodes[number]
	if n == nil {
		return h
	}
	if n.load.Standby {
		h |= balance.Standby
	}
	if n.load.Degraded {
		h |= balance.Degraded
	}
	if n.links.GetHealth().GetSlow() != nil {
		h |= balance.Slow
	}
	// A node of release 0.9 does not derive sickness: it knows only the handicaps that each node announces for itself.
	// So derived handicaps apply only if no healthy data node runs 0.9. Otherwise two nodes could rank the candidates
	// differently, and pass leadership back and forth.
	cutOff := x.unanimous && len(x.sick[number].Peers) > 0
	if cutOff || n.links.GetBroken() {
		h |= balance.BrokenLink
	}
	if cutOff || n.links.GetDown() {
		h |= balance.SeveralLinks
	}
	return h
}
