//go:build linux

package failover

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// Two nearby nodes lead all Raft groups, and the third node is a distant standby. When the link between the two nearby
// nodes breaks, the standby leads, and every node still serves all users. The simulation tests check the timing, and that
// leadership moves back.
func TestClusterStandbyBridgesBrokenLink(t *testing.T) {
	const shards, distance = 6, 60 * time.Millisecond
	w, c, ca := harness.NewNetwork(t, 3), &harness.Cluster{T: t}, filepath.Join(t.TempDir(), "ca")
	for i := 1; i <= 3; i++ {
		s := harness.NewServer(t, harness.UnlimitedSends, fmt.Sprint("--shards=", shards), fmt.Sprint("--standby=", i == 3))
		w.Settle(s, i, ca)
		c.Nodes = append(c.Nodes, s)
		s.Restart()
	}
	near, far := c.Nodes[0], c.Nodes[2]
	w.MoveAway(3, distance)
	awaitCluster(near, "only the near nodes lead, and the status is OK", func(s networkStatus) bool {
		for _, g := range s.Groups {
			if first := g.Wanted[0]; g.Leader == 3 || first != 3 && g.Leader != first {
				return false
			}
		}
		return s.OK
	})

	awaitCluster(near, "the round trips show which node is far", func(s networkStatus) bool {
		links := s.Members[0].Links
		return len(links) == 2 && links[0].RoundTripSeconds < distance.Seconds() && links[1].RoundTripSeconds >= distance.Seconds()
	})
	expectInStatus(near, "Node 3 is a standby.", "Round trips from node 1")
	for _, name := range []string{"round_trip_seconds", "sent_bytes_total", "received_bytes_total"} {
		if value, err := near.Measure(fmt.Sprintf("rookery_peer_%s{peer=%q}", name, far.NodeID())); err != nil || value <= 0 {
			t.Errorf("%s is %v: %v", name, value, err)
		}
	}

	every := &traffic.Everywhere{Took: map[string][]time.Duration{}}
	for i := range 5 * shards {
		every.Users = append(every.Users, fmt.Sprint("every", i))
	}
	every.Tokens = near.People(1, append([]string{"writer"}, every.Users...)...)
	w.Cut(1, 2)
	cut := time.Now()
	awaitCluster(far, "the standby leads everything", func(s networkStatus) bool { return !s.OK && s.Members[2].Leads == shards+1 })
	for _, s := range c.Nodes {
		every.Recover(t, "the cut", cut, s)
		s.WaitReady()
	}
	for _, s := range []*harness.Server{near, far} {
		expectInStatus(s, "DEGRADED: node 1: its link with node 2 (10.99.2.2:7947) is broken")
	}

	w.Heal()
	awaitCluster(far, "the status is OK again", func(s networkStatus) bool { return s.OK })
}

// networkStatus is the part of the status about leaders and links.
type networkStatus struct {
	OK      bool                  `json:"ok"`
	Groups  []harness.GroupStatus `json:"groups"`
	Members []struct {
		Leads int `json:"leads"`
		Links []struct {
			RoundTripSeconds float64 `json:"roundTripSeconds"`
		} `json:"links"`
	} `json:"members"`
}

func awaitCluster(s *harness.Server, what string, holds func(networkStatus) bool) {
	s.T.Helper()
	harness.Eventually(s.T, what, func() error {
		var now networkStatus
		if err := s.Ask("/v1/status", &now); err != nil || holds(now) {
			return err
		}
		return fmt.Errorf("%+v", now)
	})
}

func expectInStatus(s *harness.Server, wants ...string) {
	s.T.Helper()
	text := s.CtlOutput("status")
	for _, want := range wants {
		if !strings.Contains(text, want) {
			s.T.Errorf("the status lacks %q:\n%s", want, text)
		}
	}
}
