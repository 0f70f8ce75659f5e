package route

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/placement/balance"
	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

// fiveNodes is a fake cluster of nodes 1 to 5, as seen from node 1.
type fiveNodes struct{}

func (fiveNodes) Number(node string) (uint16, bool) { return uint16(node[0] - '0'), true }
func (fiveNodes) Node(number uint16) (string, bool) { return string(rune('0' + number)), true }
func (fiveNodes) Others() []string                  { return []string{"2", "3", "4", "5"} }

// losesTo returns the heartbeat report of a node whose links to the given peers lose packets.
func losesTo(peers ...uint32) *wirepb.Links {
	report := &wirepb.Links{Health: &wirepb.Health{}}
	for _, p := range peers {
		report.Health.Links = append(report.Health.Links, &wirepb.Finding{Peer: p, Cause: wirepb.Finding_LOSS})
	}
	return report
}

// This test includes nodes of release 0.9, which the simulation lacks. Their reports have no Health field, and newer
// nodes must rank the candidates for leadership in the same order as a healthy 0.9 node.
func TestWhoIsSick(t *testing.T) {
	const cutOff = balance.BrokenLink | balance.SeveralLinks
	old := &wirepb.Links{}
	for name, c := range map[string]struct {
		reports    [4]*wirepb.Links // the reports of nodes 2 to 5
		sick       bool             // whether node 5 is sick
		handicap   balance.Handicap // the expected handicap of node 5
		selfBlamed bool
	}{
		"it does not know":        {[4]*wirepb.Links{losesTo(5), losesTo(5), losesTo(5), losesTo()}, true, cutOff, false},
		"only it knows":           {[4]*wirepb.Links{losesTo(), losesTo(), losesTo(), losesTo(1, 2, 3, 4)}, true, cutOff, false},
		"half of its links":       {[4]*wirepb.Links{losesTo(), losesTo(), losesTo(), losesTo(1, 2)}, false, 0, true},
		"it runs 0.9":             {[4]*wirepb.Links{losesTo(5), losesTo(5), losesTo(5), old}, true, cutOff, false},
		"a healthy node runs 0.9": {[4]*wirepb.Links{old, losesTo(), losesTo(), losesTo(1, 2, 3, 4)}, true, 0, false},
	} {
		node, x := newFakeNode()
		x.cfg.Members = fiveNodes{}
		for i, report := range c.reports {
			x.directory.Heartbeat(Heartbeat{Node: uint16(i + 2), Incarnation: 1, Seq: 1, Links: report}, node.now)
		}
		own := x.checkHealth(Load{}, HeartbeatEvery)
		offered := slices.Contains(x.LiveNodes(), 5)
		if x.isSick(5) != c.sick || offered == c.sick || x.Handicap(5) != c.handicap || own.GetBroken() != c.selfBlamed {
			t.Errorf("%s: node 5 is sick %v, offered %v, with the handicap %d; node 1 reports %v", name, x.isSick(5), offered, x.Handicap(5), own)
		}
	}
}

// The retransmissions of one short outage, and the rare losses of a busy link, do not make a link lossy.
func TestLossyLink(t *testing.T) {
	for name, c := range map[string]struct {
		sample func(i int) LinkSample
		want   Cause
	}{
		"one outage":         {func(i int) LinkSample { return LinkSample{Sent: 10, Lost: map[bool]uint32{true: 10}[i < 6]} }, wirepb.Finding_NONE},
		"1% of many packets": {func(int) LinkSample { return LinkSample{Sent: 1000, Lost: 10} }, wirepb.Finding_NONE},
		"10% of few packets": {func(i int) LinkSample { return LinkSample{Sent: 2, Lost: map[bool]uint32{true: 1}[i%5 == 0]} }, wirepb.Finding_LOSS},
	} {
		var l link
		for i := range int(20 * time.Second / HeartbeatEvery) {
			l.noteSample(c.sample(i), true)
		}
		if l.cause != c.want {
			t.Errorf("%s: %v, want %v", name, l.cause, c.want)
		}
	}
}
