//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Two near nodes lead everything while the third is a far standby. When they lose each other, the
// standby leads, and every node serves everybody. The simulation checks the times, and that leaders return.
func TestClusterStandbyBridgesBrokenLink(t *testing.T) {
	const shards, distance = 6, 60 * time.Millisecond
	w, c, ca := newNetwork(t, 3), &cluster{t: t}, filepath.Join(t.TempDir(), "ca")
	for i := 1; i <= 3; i++ {
		s := newServer(t, unlimitedSends, fmt.Sprint("--shards=", shards), fmt.Sprint("--standby=", i == 3))
		w.settle(s, i, ca)
		c.nodes = append(c.nodes, s)
		s.restart()
	}
	near, far := c.nodes[0], c.nodes[2]
	w.moveAway(3, distance)
	near.awaitCluster("only the near nodes lead, and the status is OK", func(s networkStatus) bool {
		for _, g := range s.Groups {
			if first := g.Wanted[0]; g.Leader == 3 || first != 3 && g.Leader != first {
				return false
			}
		}
		return s.OK
	})

	near.awaitCluster("the round trips show which node is far", func(s networkStatus) bool {
		links := s.Members[0].Links
		return len(links) == 2 && links[0].RoundTripSeconds < distance.Seconds() && links[1].RoundTripSeconds >= distance.Seconds()
	})
	near.expectInStatus("Node 3 is a standby.", "Round trips from node 1")
	for _, name := range []string{"round_trip_seconds", "sent_bytes_total", "received_bytes_total"} {
		if value, err := near.measure(fmt.Sprintf("rookery_peer_%s{peer=%q}", name, far.nodeID())); err != nil || value <= 0 {
			t.Errorf("%s is %v: %v", name, value, err)
		}
	}

	every := &everywhere{took: map[string][]time.Duration{}}
	for i := range 5 * shards {
		every.users = append(every.users, fmt.Sprint("every", i))
	}
	every.tokens = near.people(1, append([]string{"writer"}, every.users...)...)
	w.cut(1, 2)
	cut := time.Now()
	far.awaitCluster("the standby leads everything", func(s networkStatus) bool { return !s.OK && s.Members[2].Leads == shards+1 })
	for _, s := range c.nodes {
		every.recover(t, "the cut", cut, s)
		s.waitReady()
	}
	for _, s := range []*server{near, far} {
		s.expectInStatus("DEGRADED: node 1: its link with node 2 (10.99.2.2:7947) is broken")
	}

	w.heal()
	far.awaitCluster("the status is OK again", func(s networkStatus) bool { return s.OK })
}

// networkStatus is the part of the status about leaders and links.
type networkStatus struct {
	OK      bool          `json:"ok"`
	Groups  []groupStatus `json:"groups"`
	Members []struct {
		Leads int `json:"leads"`
		Links []struct {
			RoundTripSeconds float64 `json:"roundTripSeconds"`
		} `json:"links"`
	} `json:"members"`
}

func (s *server) awaitCluster(what string, holds func(networkStatus) bool) {
	s.t.Helper()
	eventually(s.t, what, func() error {
		var now networkStatus
		if err := s.ask("/v1/status", &now); err != nil || holds(now) {
			return err
		}
		return fmt.Errorf("%+v", now)
	})
}

func (s *server) expectInStatus(wants ...string) {
	s.t.Helper()
	text := s.ctlOutput("status")
	for _, want := range wants {
		if !strings.Contains(text, want) {
			s.t.Errorf("the status lacks %q:\n%s", want, text)
		}
	}
}
