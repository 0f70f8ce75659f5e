//go:build linux && amd64

package failover

import (
	"net/http"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The disk of one node out of three fails in each possible way. That node reports the failure and
// stays up, and the others continue without it. Once the disk is repaired the node rejoins.
// Finally, all nodes lose power at once.
func TestClusterDiskFails(t *testing.T) {
	c := newCampaign(t, seedtest.Seed(t), 3, 3)
	c.Cast(6, 2)
	c.CastOn(c.cluster)
	every := traffic.CastEverywhere(c.cluster)
	stop := c.Action()
	for _, f := range harness.DiskFaults {
		m := c.members()
		failing, witness := m[0], m[1]
		c.TalkOn()
		was := failing.server.DiskErrors()
		f.Begin(failing.disk)
		began := time.Now()
		c.Director.Server = failing.server
		c.TalkUntil(f.Name+": the node is not ready, and says why", func() bool {
			return c.Director.Status("/readyz") == http.StatusServiceUnavailable && failing.server.DiskErrors() > was
		})
		noticed := time.Since(began)
		c.AcceptedEverywhere(every, witness.server)
		t.Logf("%s: noticed after %v, every shard accepted %v after it began", f.Name, noticed.Round(time.Millisecond), time.Since(began).Round(time.Millisecond))
		if c.Director.Status("/healthz") != http.StatusOK || !failing.server.Alive() {
			t.Fatal("the node did not stay up")
		}
		failing.disk.Repair()
		failing.server.WaitReady()
		c.cluster.AwaitReplicated()
		c.AcceptedEverywhere(every, failing.server)
		c.Judge(f.Name)
	}
	c.TalkOn()
	for _, h := range c.hosts {
		h.server.Kill()
	}
	for _, h := range c.hosts {
		h.disk.Cut(faultfs.Nothing)
		h.server.Start()
	}
	for _, h := range c.hosts {
		h.server.WaitReady()
	}
	c.Settle()
	stop()
	c.JudgeAtRest()
	t.Logf("%d sent, %d delivered, %d connections", c.Count.Sents.Load(), c.Count.Delivers.Load(), c.Count.Welcomes.Load())
}
