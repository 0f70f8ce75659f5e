package sim

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/cryptotest"

	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// The timeline of a fault. settledWithin and sickFor are measured from the start of the fault, and staysAwayFor and
// backWithin from its end.
const (
	settledWithin = 30 * second
	sickFor       = 60 * second
	staysAwayFor  = 15 * second // the recovered node must not lead for this long; allows for symptoms that stop early
	backWithin    = 45 * second
	// promptSend is the longest that a send through a healthy node may take once leadership has settled.
	promptSend = 500 * millisecond
)

// sickness is one way in which a node is degraded.
type sickness struct {
	name   string
	cause  route.Cause // the expected diagnosis, or NONE if the symptoms fit several causes
	begin  func(w *world, n *node, peers []*node)
	toOne  bool // the fault affects the link with one peer
	twoOf5 bool // the fault affects two nodes
}

// directions calls f with the (from, to) node numbers of each link between n and a peer: inbound links if in is set, and
// outbound links if out is set.
func directions(n *node, peers []*node, in, out bool, f func(ends [2]int)) {
	for _, p := range peers {
		if in {
			f([2]int{p.number, n.number})
		}
		if out {
			f([2]int{n.number, p.number})
		}
	}
}

func loses(percent int, in, out bool) func(*world, *node, []*node) {
	return func(w *world, n *node, peers []*node) {
		directions(n, peers, in, out, func(ends [2]int) { w.net.streams[ends] = &stream{loss: percent, ends: w.now + sickFor} })
	}
}

func delays(by micros, in, out bool) func(*world, *node, []*node) {
	return func(w *world, n *node, peers []*node) {
		directions(n, peers, in, out, func(ends [2]int) { w.net.slow[ends] = by })
	}
}

// alternate calls the functions off and on in turn while the fault lasts. The last function that it calls is on.
func (w *world) alternate(offFor, onFor micros, off, on func()) {
	for at := w.now; at+offFor < w.ward.began+sickFor; at += offFor + onFor {
		w.at(at, off)
		w.at(at+offFor, on)
	}
}

func flaps(down, up micros) func(*world, *node, []*node) {
	return func(w *world, n *node, peers []*node) {
		w.alternate(down, up,
			func() { directions(n, peers, true, true, func(ends [2]int) { w.net.cut[ends] = true }) },
			func() { directions(n, peers, true, true, func(ends [2]int) { delete(w.net.cut, ends) }) })
	}
}

func syncsIn(takes micros) func(*world, *node, []*node) {
	return func(_ *world, n *node, _ []*node) { n.slow = takes }
}

func starves(stopped, running micros) func(*world, *node, []*node) {
	return func(w *world, n *node, _ []*node) {
		w.after(5*second, func() { n.cpuWait = stopped / 2 }) // a real node needs about 5 s to measure its CPU wait
		w.after(w.between(0, stopped), func() { w.alternate(stopped, running, n.pause, n.resume) })
	}
}

func sicknesses() []sickness {
	all := []sickness{
		{name: "40% loss inwards", cause: wirepb.Finding_LOSS, begin: loses(40, true, false)},
		{name: "syncs of 1.5 s", cause: wirepb.Finding_DISK, begin: syncsIn(1500 * millisecond)},
		{name: "stopped for 90 ms in 100", cause: wirepb.Finding_CPU, begin: starves(90*millisecond, 10*millisecond)},
		{name: "stopped for 1.8 s in 2", cause: wirepb.Finding_CPU, begin: starves(1800*millisecond, 200*millisecond)},
		{name: "syncs of 0.6 s", cause: wirepb.Finding_DISK, begin: syncsIn(600 * millisecond)},
		{name: "two nodes with 40% loss", cause: wirepb.Finding_LOSS, begin: loses(40, true, true), twoOf5: true},
	}
	for _, s := range []sickness{
		{name: "2 s of delay both ways", cause: wirepb.Finding_DELAY, begin: delays(2*second, true, true)},
		{name: "down for 2 s in 4", cause: wirepb.Finding_FLAPPING, begin: flaps(2*second, 2*second)},
		{name: "10% loss inwards", cause: wirepb.Finding_LOSS, begin: loses(10, true, false)},
		{name: "10% loss outwards", cause: wirepb.Finding_LOSS, begin: loses(10, false, true)},
		{name: "40% loss outwards", cause: wirepb.Finding_LOSS, begin: loses(40, false, true)},
		{name: "40% loss both ways", begin: loses(40, true, true)},
		{name: "70% loss both ways", begin: loses(70, true, true)},
		{name: "90% loss inwards", begin: loses(90, true, false)},
		{name: "90% loss outwards", begin: loses(90, false, true)},
		{name: "300 ms of delay both ways", cause: wirepb.Finding_DELAY, begin: delays(300*millisecond, true, true)},
		{name: "2 s of delay inwards", cause: wirepb.Finding_DELAY, begin: delays(2*second, true, false)},
		{name: "down for 5 s in 10", cause: wirepb.Finding_FLAPPING, begin: flaps(5*second, 5*second)},
	} {
		all = append(all, s)
		s.name, s.toOne = s.name+", with one peer", true
		all = append(all, s)
	}
	return all
}

// ward monitors one sick-node scenario. It checks the sends through the healthy nodes, and which nodes are leaders.
type ward struct {
	world   *world
	story   sickness
	sick    []*node
	healthy bool // the fault affects all nodes equally, so no node is sick
	began   micros

	open      map[string]micros // when each unanswered message was last sent
	sends     int               // sends accepted during the fault, once settledWithin has passed
	disturbed micros            // time of the last refusal, slow send or leader change, relative to began
	elections int               // leader changes during the fault
}

func (d *ward) during() bool { return d.began != 0 && d.world.now < d.began+sickFor }

func (d *ward) disturb(format string, args ...any) {
	if d.healthy || !d.during() {
		return
	}
	if d.disturbed = d.world.now - d.began; d.disturbed > settledWithin {
		d.world.fault("%s, after %d ms: %s", d.story.name, d.disturbed/millisecond, fmt.Sprintf(format, args...))
	}
}

func (d *ward) see(e history.Event) {
	now := d.world.now
	switch e := e.(type) {
	case history.Sending:
		d.open[e.ID] = now
	case history.Sent:
		if first := d.open[e.ID]; first != 0 && now-first > promptSend {
			d.disturb("%s took %d ms", e.ID, (now-first)/millisecond)
		}
		if d.during() && now > d.began+settledWithin {
			d.sends++
		}
		delete(d.open, e.ID)
	case history.Connecting:
		for id, at := range d.open { // a device reconnects if a send gets no response
			if now-at > answeredWithin {
				d.disturb("%s has no answer", id)
			}
		}
	case history.Refused:
		delete(d.open, e.ID)
		if e.Code == "unavailable" {
			d.disturb("%s is refused", e.ID)
		}
	}
}

// watch checks, ten times per second, which nodes are leaders and which nodes are reported as sick.
func (d *ward) watch(elections int) {
	w := d.world
	since := w.now - d.began
	if w.stats.leaders != elections && d.during() {
		d.elections += w.stats.leaders - elections
		d.disturb("a leader changes")
	}
	if d.healthy {
		for _, n := range w.nodes[1:] {
			if nodes, links := n.routing.exchange.Sick(); len(nodes)+len(links) > 0 {
				w.fault("%s: %v finds the nodes %v and the links %v faulty", d.story.name, n, nodes, links)
			}
		}
	} else if since > settledWithin && since < sickFor+staysAwayFor {
		d.expectNoSickLeader()
	}
	if elections = w.stats.leaders; since < sickFor+staysAwayFor {
		w.after(100*millisecond, func() { d.watch(elections) })
	}
}

func (d *ward) expectNoSickLeader() {
	w := d.world
	for _, group := range sorted(w.fence.groups) {
		if n := w.leads(group); slices.Contains(d.sick, n) && d.during() {
			w.fault("%s: the sick %v leads group %d", d.story.name, n, group)
		} else if slices.Contains(d.sick, n) && d.story.cause != wirepb.Finding_NONE {
			// Scenarios with cause NONE are exempt, because the node may have looked dead instead of sick.
			w.fault("%s: %v leads group %d too soon after its recovery", d.story.name, n, group)
		}
	}
}

// expectNamed checks that every healthy node reports exactly the sick nodes. If only one link is faulty, the node at its healthy
// end must report the sick node.
func (d *ward) expectNamed(peer *node) {
	w := d.world
	for _, n := range w.nodes[1:] {
		if slices.Contains(d.sick, n) || d.story.toOne && n != peer {
			continue
		}
		found, links := n.routing.exchange.Sick()
		if d.story.toOne {
			found, links = links, found
		}
		right := len(links) == 0 && len(found) == len(d.sick)
		for _, s := range found {
			named := s.Node
			if d.story.toOne {
				named = s.Peers[0]
			}
			fits := d.story.cause == wirepb.Finding_NONE || s.Cause == d.story.cause && !s.Recovering
			right = right && fits && slices.Contains(d.sick, w.nodes[named])
		}
		looksDead := len(found)+len(links) == 0 && n.routing.exchange.UnreachablePeers() > 0
		if !right && !looksDead {
			w.fault("%s: %v names %v, and also %v; the sick are %v", d.story.name, n, found, links, d.sick)
		}
	}
}

// chooseSick chooses the leader of the meta group or of a shard as the sick node. If the scenario needs two sick nodes
// (twoOf5), it adds a node that shares no Raft group with the first.
func (d *ward) chooseSick() {
	w := d.world
	first := w.preferredLeader(placement.Control + uint32(w.random.IntN(2)))
	d.sick = []*node{first}
	if d.healthy {
		d.sick = w.nodes[1:]
	}
	for _, n := range w.nodes[1:] {
		shares := func(members []uint64) bool {
			return slices.Contains(members, uint64(n.number)) && slices.Contains(members, uint64(first.number))
		}
		if d.story.twoOf5 && len(d.sick) == 1 && !slices.ContainsFunc(w.places, shares) {
			d.sick = append(d.sick, n)
		}
	}
}

func (w *world) planSickness() {
	d := w.ward
	d.chooseSick()
	others := func(of ...*node) []*node {
		return slices.DeleteFunc(slices.Clone(w.nodes[1:]), func(n *node) bool { return slices.Contains(of, n) })
	}
	var peer *node
	if healthy := others(d.sick...); len(healthy) > 0 {
		peer = healthy[w.random.IntN(len(healthy))]
		for i, device := range w.devices {
			device.home = healthy[i%len(healthy)]
		}
	}

	start := w.now + 3*second
	w.during(start, start+sickFor, func() {
		d.began = w.now
		for _, n := range d.sick {
			peers := others(n)
			if d.story.toOne {
				peers = []*node{peer}
			}
			d.story.begin(w, n, peers)
		}
		d.watch(w.stats.leaders)
	}, func() {
		if !d.healthy {
			d.expectNamed(peer)
		}
		if d.sends == 0 {
			w.fault("%s: no send was accepted", d.story.name)
		}
		w.net.heal()
		for _, n := range d.sick {
			n.slow, n.cpuWait = 0, 0
		}
	}, "%v: %s", d.sick, d.story.name)

	w.shape.chaos = start + sickFor + second - w.now
	if !d.healthy {
		w.at(start+sickFor+backWithin, w.expectPreferredLeaders)
		w.shape.chaos += backWithin
	}
}

func runSickness(t *testing.T, seed uint64, nodes int, story sickness, healthy bool) {
	t.Helper()
	cryptotest.SetGlobalRandom(t, seed)
	w := newWorld(seed, os.Getenv("SIM_TRACE") == "all", func(s *shape) {
		s.nodes, s.shards, s.users = nodes, 5, 3
		s.mailbox, s.deliveries = limits.MailboxEntries, limits.GroupDeliveries
		if story.twoOf5 {
			s.shards = 1 // otherwise some group would contain both nodes
		}
	})
	d := &ward{world: w, story: story, healthy: healthy, open: map[string]micros{}}
	w.theme, w.quiet, w.ward = sickNode, 30, d
	if w.guarded(); len(w.faults) > 0 {
		w.report(t)
		return
	}
	t.Logf("seed %d, %d nodes, %s: last disturbance after %d ms, %d changes of leader, then %d sends", seed, nodes, story.name, d.disturbed/millisecond, d.elections, d.sends)
}

// A degraded node must not do more harm than a dead node. Consecutive seeds cycle through the scenarios, on three nodes and on
// five.
func TestSickNode(t *testing.T) {
	stories := sicknesses()
	count := max(2, seedCount(t)/4)
	if os.Getenv("ROOKERY_TORTURE") == "1" {
		count = max(count, 2*uint64(len(stories)))
	}
	for seed := range seeds(t, count) {
		turn, round := (seed-1)%uint64(len(stories)), (seed-1)/uint64(len(stories))
		story, nodes := stories[turn], []int{3, 5}[(turn+round)%2]
		if story.twoOf5 {
			nodes = 5
		}
		runSickness(t, seed, nodes, story, false)
	}
}

// No node may be reported as sick because of long distances, slight packet loss, or an overload that affects all nodes.
func TestNobodyIsSick(t *testing.T) {
	stories := []sickness{
		{name: "all stopped for 1.2 s in 2", begin: starves(1200*millisecond, 800*millisecond)},
		{name: "regions 150 ms apart, with 1% loss", begin: func(w *world, n *node, peers []*node) {
			delays(150*millisecond, true, true)(w, n, peers)
			loses(1, true, true)(w, n, peers)
		}},
		{name: "all with syncs of 0.6 s", begin: syncsIn(600 * millisecond)},
		{name: "all stopped for 90 ms in 100", begin: starves(90*millisecond, 10*millisecond)},
	}
	for seed := range seeds(t, max(1, seedCount(t)/5)) {
		runSickness(t, seed, []int{5, 3}[seed%2], stories[seed/2%uint64(len(stories))], true)
	}
}
