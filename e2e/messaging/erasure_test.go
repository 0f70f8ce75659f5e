//go:build linux

package messaging

import (
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// An acked message and a deleted account leave the disk of an idle node, although it was
// killed before it could erase them. A message that one device has not acked stays.
func TestErasure(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--checkpoint-every", "50ms")
	p := traffic.Plant(t, s)
	p.AwaitOnDisk(s)
	p.Remove()
	s.Kill()
	s.Extra = []string{"--erase-within", "2s"}
	s.Restart()
	p.AwaitErased(s)
	s.Kill()
	s.Restart()
	p.WantKept()
}

// Two nodes erase deleted data from their disks although the third node is down. The third node erases the data once it
// has caught up. It must catch up from a Raft snapshot, because the other nodes have deleted their logs.
func TestErasureWithADeadFollower(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--shards", "2", "--checkpoint-every", "50ms")
	p := traffic.Plant(t, c.Nodes[0])
	for _, s := range c.Nodes {
		p.AwaitOnDisk(s)
	}
	for _, s := range c.Nodes {
		s.Kill()
		s.Extra = []string{"--erase-within", "4s"}
	}
	c.Nodes[0].Start()
	c.Nodes[1].Restart()
	c.Nodes[0].WaitReady()
	p.Remove()
	p.AwaitErased(c.Nodes[0])
	p.AwaitErased(c.Nodes[1])
	c.Nodes[2].Restart()
	p.AwaitErased(c.Nodes[2])
	p.WantKept()
}
