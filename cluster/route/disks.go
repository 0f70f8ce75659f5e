package route

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/overload"
)

// BacklogPressure returns the cluster's disk level (how short of disk space it is) while webhook events are piling up in
// any node's shards. Otherwise it returns DiskFine. replicas lists the nodes of each Raft group.
//
// A Raft group needs only a majority of its replicas. So BacklogPressure takes the majority with the most free space, and
// uses the worst disk level among those replicas. As with a single dead node, the cluster refuses no send because of a
// single full disk.
func (x *Router) BacklogPressure(own Load, replicas [][]uint16) (worst overload.DiskLevel) {
	running := map[uint16]overload.DiskLevel{x.self: own.Disk}
	backlog := own.EventBacklog
	for _, number := range x.directory.Nodes(x.cfg.Now()) {
		if number != x.self {
			load := x.directory.nodes[number].load
			running[number], backlog = load.Disk, backlog || load.EventBacklog
		}
	}
	if !backlog {
		return overload.DiskFine
	}

	var levels []overload.DiskLevel
	for _, nodes := range replicas {
		levels = levels[:0]
		for _, number := range nodes {
			if level, ok := running[number]; ok {
				levels = append(levels, level)
			}
		}
		slices.Sort(levels)
		if majority := len(nodes)/2 + 1; len(levels) >= majority {
			worst = max(worst, levels[majority-1])
		}
	}
	return worst
}
