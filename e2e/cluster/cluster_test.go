//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Soon after a third node joins, every shard has three replicas.
func TestClusterForms(t *testing.T) {
	c := &harness.Cluster{T: t}
	for range 3 {
		c.Add()
	}
	took := c.AwaitReplicated()
	t.Logf("fully replicated %v after the third node was ready", took.Round(time.Millisecond))
	if took > 20*time.Second {
		t.Errorf("an empty cluster took %v to have three replicas of everything", took)
	}
	tokens := c.People(1, "alice", "bob")

	// A gateway-only node stores nothing, and a data-only node accepts no clients.
	gate, dataNode := c.Add("--roles", "gateway"), c.Add("--roles", "data")
	if sent := gate.Client(tokens["alice/1"]).Send(t, "bob", "hello"); sent.Order != 1 {
		t.Errorf("through the gateway: %+v", sent)
	}
	if code, answer := dataNode.REST("GET /v1/users/alice", tokens["alice/1"], ""); code != http.StatusServiceUnavailable || !strings.Contains(fmt.Sprint(answer["detail"]), "does not accept clients") {
		t.Errorf("REST on the data node: %d %v", code, answer)
	}
	if _, _, err := dataNode.Hello(tokens["alice/1"]); err == nil || !strings.Contains(err.Error(), "503") {
		t.Errorf("WebSocket on the data node: %v", err)
	}
	harness.Eventually(t, "/v1/nodes lists the gateway but not the data node", func() error {
		_, answer := dataNode.REST("GET /v1/nodes", tokens["alice/1"], "")
		if named := fmt.Sprint(answer); !strings.Contains(named, gate.Address) || strings.Contains(named, dataNode.Address) {
			return errors.New(named)
		}
		return nil
	})
	st, _, err := gate.Status()
	if err != nil || st.Holds(gate.NodeID()) {
		t.Errorf("the gateway node holds replicas: %v", err)
	}
	harness.Eventually(t, "the data node holds replicas", func() error {
		if st, _, err := gate.Status(); err != nil || !st.Holds(dataNode.NodeID()) {
			return fmt.Errorf("none yet, %w", err)
		}
		return nil
	})
}

// A user can connect to any node and send to any user, wherever the actors are.
func TestClusterFromAnyNode(t *testing.T) {
	c := harness.StartHosts(t, harness.NewNetwork(t, 3), 3)
	var users []string
	for i := range 12 {
		users = append(users, fmt.Sprintf("u%d", i))
	}
	tokens := c.People(3, users...)
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.WaitTimeout)
	defer cancel()
	for i, user := range users {
		for n, s := range c.Nodes {
			p := harness.OpenProbe(t, ctx, s, tokens[fmt.Sprintf("%s/%d", user, n+1)])
			send := harness.SendText(2, harness.NewID(), users[(i+1)%len(users)], "hello")
			p.Say(ctx, send)
			p.Until(ctx, func(f harness.Frame) bool {
				if f.Error != nil && f.Error.Retryable { // the last leadership transfers are still running
					t.Logf("sent again after %+v", f.Error)
					p.Say(ctx, send)
				}
				return f.Sent != nil
			})
			p.Conn.CloseNow()
		}
	}
}
