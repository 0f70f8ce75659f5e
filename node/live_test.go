package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/node/settings"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A node that a program starts obeys the cluster, and changes made at the same time all count.
func TestEmbeddedNodesObeyTheCluster(t *testing.T) {
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	w := &testCluster{t: t}
	nodes := []*Node{w.start(t.TempDir(), func(c *Config) { c.Loops = 2 }), w.start(t.TempDir(), nil)}
	defer w.end(nodes[1], nodes[0])
	w.until(nodes[1], "it is not ready", ready(2))
	var changes sync.WaitGroup
	for i, name := range []string{"mailbox-entries", "group-members", "group-deliveries", "newcomers"} {
		changes.Go(func() {
			set := func(next *controlpb.Settings) error {
				next.Values[name] = "40"
				return nil
			}
			if pending, err := nodes[i%2].cluster.ChangeSettings(t.Context(), set); err != nil || len(pending) > 0 {
				t.Errorf("%s: %v, pending %v", name, err, pending)
			}
		})
	}
	changes.Wait()
	for _, n := range nodes {
		for _, l := range n.loops {
			c := l.settings.Load()
			if got := fmt.Sprint(c.MailboxEntries, c.GroupMembers, c.GroupDeliveries, c.Conns.AcceptRate); got != "40 40 40 40" {
				t.Errorf("node %d, loop %d has %s", n.dir.Number(), l.index, got)
			}
		}
	}
	if status, text := w.admin(nodes[0], "GET", "/v1/settings"); status != http.StatusNotImplemented {
		t.Errorf("a list without Config.Settings: %d %s", status, text)
	}
}

// Nodes of 0.8 know accept-rate only under its stored key, and existing clusters have that key.
func TestAcceptRateKeepsItsStoredKey(t *testing.T) {
	t.Parallel()
	w := &testCluster{t: t}
	n := w.start(t.TempDir(), func(c *Config) { c.Settings = settings.Of(*c) })
	defer w.end(n)
	w.until(n, "it is not ready", ready(1))

	api := n.adminAPI()
	for _, c := range []struct{ method, body, want string }{{http.MethodPut, `{"value":"40"}`, "40"}, {http.MethodDelete, "", ""}} {
		answer := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(t.Context(), c.method, "/v1/settings/accept-rate", strings.NewReader(c.body))
		r.Header.Set("Content-Type", "application/json")
		if api.ServeHTTP(answer, r); answer.Code != http.StatusOK {
			t.Fatalf("%s: %s", c.method, answer.Body)
		}
		if stored := n.live.Load().Stored.GetValues(); stored["newcomers"] != c.want || stored["accept-rate"] != "" {
			t.Errorf("after %s the cluster stores %v", c.method, stored)
		}
	}
}
