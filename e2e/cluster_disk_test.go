//go:build e2e && linux && amd64

package e2e

import (
	"net/http"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The disk of one node out of three fails in each possible way. That node reports the failure and
// stays up, and the others continue without it. Once the disk is repaired the node rejoins.
// Finally, all nodes lose power at once.
func TestClusterDiskFails(t *testing.T) {
	c := newCampaign(t, seedtest.Seed(t), 3, 3)
	c.cast(6, 2)
	c.castOn(c.cluster)
	every := castEverywhere(c.cluster)
	stop := c.action()
	for _, f := range diskFaults {
		m := c.members()
		failing, witness := m[0], m[1]
		c.talkOn()
		was := failing.server.diskErrors()
		f.begin(failing.disk)
		began := time.Now()
		c.director.server = failing.server
		c.talkUntil(f.name+": the node is not ready, and says why", func() bool {
			return c.director.status("/readyz") == http.StatusServiceUnavailable && failing.server.diskErrors() > was
		})
		noticed := time.Since(began)
		c.acceptedEverywhere(every, witness.server)
		t.Logf("%s: noticed after %v, every shard accepted %v after it began", f.name, noticed.Round(time.Millisecond), time.Since(began).Round(time.Millisecond))
		if c.director.status("/healthz") != http.StatusOK || !failing.server.alive() {
			t.Fatal("the node did not stay up")
		}
		failing.disk.repair()
		failing.server.waitReady()
		c.cluster.awaitReplicated()
		c.acceptedEverywhere(every, failing.server)
		c.judge(f.name)
	}
	c.talkOn()
	for _, h := range c.hosts {
		h.server.kill()
	}
	for _, h := range c.hosts {
		h.disk.cut(faultfs.Nothing)
		h.server.start()
	}
	for _, h := range c.hosts {
		h.server.waitReady()
	}
	c.settle()
	stop()
	c.judgeAtRest()
	t.Logf("%d sent, %d delivered, %d connections", c.count.sents.Load(), c.count.delivers.Load(), c.count.welcomes.Load())
}
