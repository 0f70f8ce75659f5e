package sim

import (
	"maps"
	"os"
	"slices"
	"testing"
	"testing/cryptotest"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement/balance"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// The story of a broken link, from the moment of the cut.
const (
	servedWithin = 15 * second
	flapsFrom    = 20 * second
	flapEvery    = 8 * second // half of it up, half down
	healsAt      = flapsFrom + 2*flapEvery
	returnedBy   = healsAt + micros(route.TrustedAfter/1000) + 3*second
)

func (n *node) isStandby() bool { return n.number == n.world.shape.standby }

func (n *node) roles() []string {
	if n.number == n.world.shape.gateway {
		return []string{control.RoleGateway}
	}
	return []string{control.RoleData, control.RoleGateway}
}

// progress records the direct messages that were accepted and shown. The judge knows those of groups.
type progress struct {
	accepted []history.Sent
	shown    map[string]bool // by device and id
}

func (p *progress) see(e history.Event) {
	switch e := e.(type) {
	case history.Sent:
		if !history.IsGroup(e.To) {
			p.accepted = append(p.accepted, e)
		}
	case history.Delivered:
		p.shown[e.Device.String()+e.ID] = true
	}
}

// waiting describes each message that is not accepted yet, or has not reached one of its devices.
func (w *world) waiting() (all []string) {
	for _, d := range w.devices {
		for _, o := range d.outbox {
			all = append(all, d.me.String()+" cannot send "+o.id)
		}
		for _, m := range w.progress.accepted {
			isCopy := m.Device.User == d.me.User && m.Device != d.me
			if (m.To == d.me.User || isCopy) && !w.progress.shown[d.me.String()+m.ID] {
				all = append(all, d.me.String()+" lacks "+m.ID)
			}
		}
	}
	for _, err := range w.judge.Undelivered() {
		all = append(all, err.Error())
	}
	return all
}

// expectProgress checks at a time that nothing has waited for 4 s, and that every node knows every leader.
func (w *world) expectProgress(at micros) {
	var earlier []string
	w.at(at-4*second, func() { earlier = w.waiting() })
	w.at(at, func() {
		for _, what := range w.waiting() {
			if slices.Contains(earlier, what) {
				w.fault("no progress: %s", what)
			}
		}
		for _, group := range sorted(w.fence.groups) {
			if !w.bounds.accepts(group) {
				w.fault("some node does not reach the leader of group %d", group)
			}
		}
	})
}

// planBrokenLink cuts a leader off from another node, in one direction or both. Later the link flaps, and heals.
func (w *world) planBrokenLink() {
	a, b := w.preferredLeader(1), w.nodes[w.shape.gateway]
	if w.seed%3 != 0 {
		for b == a || b.number == w.shape.gateway {
			b = w.anyNode()
		}
	}
	if w.chance(2) {
		a, b = b, a
	}
	start, both := w.now+2*second, w.chance(2)
	cut := func(from, to micros) {
		w.during(start+from, start+to, func() { w.net.isolate(a.number, b.number, both) }, w.net.heal,
			"%v does not reach %v, both ways %v", a, b, both)
		w.expectProgress(start + to - millisecond)
	}
	cut(0, flapsFrom)
	for at := flapsFrom; at < healsAt; at += flapEvery {
		cut(at+flapEvery/2, at+flapEvery)
	}

	var elections int
	w.expectProgress(start + servedWithin)
	w.at(start+servedWithin, func() {
		elections = w.stats.leaders
		w.expectBrokenLinks(map[int]int{a.number: b.number, b.number: a.number})
	})
	w.at(start+healsAt+5*second, func() {
		if w.stats.leaders != elections {
			w.fault("%d leaders have followed the flapping link", w.stats.leaders-elections)
		}
		w.expectBrokenLinks(nil)
	})

	// Next, break node a's other link, which makes node a count as sick. Once the link between nodes a and b is trusted
	// again, node b becomes the leader, and also serves the clients of node a.
	if amongThree := w.shape.gateway == 4 && max(a.number, b.number) <= 3; amongThree {
		c, from := w.nodes[6-a.number-b.number], start+healsAt+6*second
		lasts := route.TrustedAfter.Microseconds() + 5*second
		w.during(from, from+lasts, func() { w.net.isolate(a.number, c.number, true) }, w.net.heal, "%v and %v lose each other", a, c)
		w.expectProgress(from + lasts - millisecond)
		start += 6*second + lasts
	}
	w.at(start+returnedBy, w.expectPreferredLeaders)
	w.shape.chaos = start + returnedBy + second - w.now
}

func (w *world) expectBrokenLinks(want map[int]int) {
	got := map[int]int{}
	for _, n := range w.nodes[1:] {
		for _, peer := range n.routing.exchange.BrokenLinks() {
			got[n.number] += int(peer)
		}
	}
	if !maps.Equal(got, want) {
		w.fault("the nodes report the broken links %v, want %v", got, want)
	}
}

// preferredLeader returns the node that should lead a group, of those that run and are no standby.
func (w *world) preferredLeader(group uint32) *node {
	handicap := func(name string) balance.Handicap {
		if w.named[name].isStandby() {
			return balance.Standby
		}
		return 0
	}
	for _, name := range balance.LeaderOrder(group, wanted(w.fence.charter.newest, group), handicap) {
		if n := w.named[name]; n.up && !n.isStandby() {
			return n
		}
	}
	return nil
}

func (w *world) expectPreferredLeaders() {
	for _, group := range sorted(w.fence.groups) {
		if got, want := w.leads(group), w.preferredLeader(group); got != want {
			w.fault("%v leads group %d, want %v", got, group, want)
		}
	}
}

// Behind one broken link every leader keeps its majority, so Raft alone would change nothing. Six seeds
// in a row have three and five data nodes, each with a cut between two of them, the same with a standby,
// and a cut at the gateway.
func TestOneBrokenLink(t *testing.T) {
	for seed := range seeds(t, max(min(seedCount(t), 2), seedCount(t)/6)) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all", func(s *shape) {
			s.nodes = []int{3, 5}[seed%2] + 1
			s.gateway, s.shards = s.nodes, 5
			s.mailbox, s.deliveries = limits.MailboxEntries, limits.GroupDeliveries
			if seed%3 == 1 {
				s.standby = 3
			}
		})
		w.theme, w.quiet, w.progress = brokenLink, 40, &progress{shown: map[string]bool{}}
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
	}
}

// A far standby leads nothing, also after one of the near nodes has died. Nobody takes that for a broken link.
func TestStandby(t *testing.T) {
	for seed := range seeds(t, max(min(seedCount(t), 3), seedCount(t)/8)) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all", func(s *shape) { s.nodes, s.standby = 3, 1 })
		for _, n := range w.nodes[1:] {
			w.net.slow[[2]int{1, n.number}], w.net.slow[[2]int{n.number, 1}] = 50*millisecond, 50*millisecond
			n.start()
		}
		w.until(6*second, nil)
		w.expectPreferredLeaders()

		w.preferredLeader(1).crash([]end{killed, powerCut}[seed%2])
		w.until(servedWithin, nil)
		w.expectPreferredLeaders()
		w.expectBrokenLinks(nil)
		if len(w.faults) > 0 {
			w.report(t)
			return
		}
	}
}
