//go:build linux

package harness

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// AwaitMembers waits until the nodes are a fully replicated cluster that has no other member.
func AwaitMembers(t *testing.T, nodes ...*Server) {
	t.Helper()
	for _, s := range nodes {
		s.WaitReady()
	}
	Within(t, 2*WaitTimeout, "the nodes are the cluster's only members", func() error {
		var st ClusterStatus
		err := nodes[0].Ask("/v1/status", &st)
		absent := func(s *Server) bool { return st.State(s.NodeID()) != "ready" }
		if err == nil && (!st.FullyReplicated || len(st.Members) != len(nodes) || slices.ContainsFunc(nodes, absent)) {
			err = fmt.Errorf("%+v", st)
		}
		return err
	})
}

// ClusterStatus is the part of `rookery ctl status --json` that the tests use.
type ClusterStatus struct {
	FullyReplicated bool           `json:"fullyReplicated"`
	Members         []MemberStatus `json:"members"`
	Groups          []GroupStatus  `json:"groups"`
}

// MemberStatus is one node in a ClusterStatus.
type MemberStatus struct {
	Node   string `json:"node"`
	State  string `json:"state"`
	Groups int    `json:"groups"`
}

// GroupStatus is one Raft group in a ClusterStatus.
type GroupStatus struct {
	Leader   int   `json:"leader"`
	Wanted   []int `json:"wanted"`
	Replicas []struct {
		Number int `json:"number"`
	} `json:"replicas"`
}

// GroupsInPlace counts the groups whose replicas are exactly the wanted ones.
func (st ClusterStatus) GroupsInPlace() (count int) {
	for _, g := range st.Groups {
		inPlace := len(g.Replicas) == len(g.Wanted)
		for _, replica := range g.Replicas {
			inPlace = inPlace && slices.Contains(g.Wanted, replica.Number)
		}
		if inPlace {
			count++
		}
	}
	return count
}

// State returns a node's state, or "" if it is not a member.
func (st ClusterStatus) State(node string) string {
	for _, m := range st.Members {
		if m.Node == node {
			return m.State
		}
	}
	return ""
}

// Replicas returns the largest replica count of any Raft group.
func (st ClusterStatus) Replicas() (most int) {
	for _, g := range st.Groups {
		most = max(most, len(g.Replicas))
	}
	return most
}

// Holds reports whether a node has any replica.
func (st ClusterStatus) Holds(node string) bool {
	return slices.ContainsFunc(st.Members, func(m MemberStatus) bool { return m.Node == node && m.Groups > 0 })
}

// Status runs `rookery ctl status`.
func (s *Server) Status() (st ClusterStatus, text string, err error) {
	out, err := exec.Command(Binary(), "ctl", "--admin", s.AdminAddress(), "status", "--json").CombinedOutput()
	if err != nil {
		return st, string(out), fmt.Errorf("ctl status: %w: %s", err, out)
	}
	return st, string(out), json.Unmarshal(out, &st)
}

// AwaitStatus waits until the output of `ctl status` has a text.
func (s *Server) AwaitStatus(want string) {
	s.T.Helper()
	Eventually(s.T, "the status says "+want, func() error {
		if _, text, err := s.Status(); err != nil || !strings.Contains(text, want) {
			return fmt.Errorf("%s (%w)", text, err)
		}
		return nil
	})
}

// NodeID returns the node's id.
func (s *Server) NodeID() string {
	s.T.Helper()
	var about struct{ Node string }
	if err := s.Ask("/v1/about", &about); err != nil {
		s.T.Fatal(err)
	}
	return about.Node
}

// AwaitLinks waits until the node has n peer streams in each direction.
func (s *Server) AwaitLinks(n float64) {
	s.T.Helper()
	Eventually(s.T, "the number of links", func() error {
		return errors.Join(s.Metric("rookery_peer_streams_out", n), s.Metric("rookery_peer_streams_in", n))
	})
}

// AwaitListed waits until GET /v1/nodes on s includes the other node, or omits that node if listed is false.
func (s *Server) AwaitListed(token string, other *Server, listed bool) {
	s.T.Helper()
	Eventually(s.T, "/v1/nodes is up to date", func() error {
		if code, answer := s.REST("GET /v1/nodes", token, ""); code != http.StatusOK || strings.Contains(fmt.Sprint(answer), other.Address) != listed {
			return fmt.Errorf("%d %v", code, answer)
		}
		return nil
	})
}

// ExpectUpgradeStatus checks that the output of `ctl upgrade status` contains a text.
func (s *Server) ExpectUpgradeStatus(want string) {
	s.T.Helper()
	if text, err := s.Operator([]string{"upgrade", "status"}); err != nil || !strings.Contains(text, want) {
		s.T.Errorf("ctl upgrade status: %v, want %q in:\n%s", err, want, text)
	}
}

// AwaitNewestLevel waits until the highest feature level that the node supports is active.
func (s *Server) AwaitNewestLevel() {
	s.T.Helper()
	newest, err := s.Measure("rookery_cluster_feature_level_supported")
	if err != nil || newest == 0 {
		s.T.Fatalf("supported level: %v, %v", newest, err)
	}
	Eventually(s.T, "the newest level is active", func() error { return s.Metric("rookery_cluster_feature_level", newest) })
}
