//go:build linux

package failover

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Devices are connected to node 3, which is cut off from node 1 only. Node 2 then hands its shards over, so node 1
// leads some shards without knowing their sessions. The test unlinks the devices of those sessions.
func TestClusterUnlinksBehindPartialCut(t *testing.T) {
	w := harness.NewNetwork(t, 3)
	c := harness.StartHosts(t, w, 3)
	var users []string
	for i := range 30 {
		users = append(users, fmt.Sprint("user", i))
	}
	tokens := c.People(1, users...)
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.WaitTimeout)
	defer cancel()
	probes := map[string]*harness.Probe{}
	for _, user := range users {
		probes[user] = harness.OpenProbe(t, ctx, c.Nodes[2], tokens[user+"/1"])
		defer probes[user].Conn.CloseNow()
	}

	w.Cut(1, 3)
	c.Nodes[1].Ctl("drain")
	var all sync.WaitGroup
	var unlinked atomic.Int32
	for _, user := range users {
		all.Go(func() {
			status, _ := c.Nodes[1].REST("DELETE /v1/devices/1", tokens[user+"/1"], "")
			if status != http.StatusNoContent {
				return // node 1 knows the session, and waits for node 3
			}
			unlinked.Add(1)
			if probes[user].AcceptsAny(ctx, users[:12]) {
				t.Errorf("a message of %s was accepted after the 204", user)
			}
		})
	}
	if all.Wait(); unlinked.Load() == 0 {
		t.Error("no device was unlinked")
	}
}
