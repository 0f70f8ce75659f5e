package route

import (
	"testing"

	"github.com/rookery-im/rookery/internal/domain/overload"
)

// Messages are refused only while webhook events pile up, and only if every possible majority of some shard includes a
// node that is short of disk space.
func TestBacklogPressure(t *testing.T) {
	fine, low, critical := Load{}, Load{Disk: overload.DiskLow}, Load{Disk: overload.DiskCritical}
	backlog := func(l Load) Load { l.EventBacklog = true; return l }
	three := [][]uint16{{1, 2, 3}}
	for name, c := range map[string]struct {
		loads    []Load // the loads of the running nodes, starting with node 1
		replicas [][]uint16
		want     overload.DiskLevel
	}{
		"a single node":                {[]Load{backlog(low)}, [][]uint16{{1}}, overload.DiskLow},
		"no backlog":                   {[]Load{critical, critical, critical}, three, overload.DiskFine},
		"one full disk":                {[]Load{backlog(critical), fine, fine}, three, overload.DiskFine},
		"the followers' disks":         {[]Load{backlog(fine), critical, low}, three, overload.DiskLow},
		"another leader's backlog":     {[]Load{critical, backlog(critical), critical}, three, overload.DiskCritical},
		"one low disk and a dead node": {[]Load{backlog(fine), low}, three, overload.DiskLow},
		"no majority runs":             {[]Load{backlog(critical)}, three, overload.DiskFine},
		"low disks of separate shards": {[]Load{backlog(low), fine, fine, fine, low}, [][]uint16{{1, 2, 3}, {3, 4, 5}}, overload.DiskFine},
	} {
		node, x := newFakeNode()
		for i, load := range c.loads[1:] {
			x.directory.Heartbeat(Heartbeat{Node: uint16(i + 2), Incarnation: 1, Seq: 1, Load: load}, node.now)
		}
		if got := x.BacklogPressure(c.loads[0], c.replicas); got != c.want {
			t.Errorf("%s: level %d, want %d", name, got, c.want)
		}
	}
}

// A gateway has no disk level of its own, so it must learn the level from the data nodes.
func TestDiskLevelReachesGateways(t *testing.T) {
	leader, x := newFakeNode()
	x.cfg.Load = func() Load { return Load{Disk: overload.DiskCritical, EventBacklog: true} }
	x.sendHeartbeat(KindHeartbeat)

	_, gateway := newFakeNode()
	gateway.Receive(KindHeartbeat, "2", leader.sent[KindHeartbeat][0])
	if got := gateway.BacklogPressure(Load{}, [][]uint16{{2}}); got != overload.DiskCritical {
		t.Errorf("level %d", got)
	}
}
