package node

import (
	"cmp"
	"math"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/node/settings"
)

// memory is the node's memory in bytes. Its methods size the parts that have no setting; see also settings.FitMemory.
type memory int64

const (
	// A shard loop has a log and a store of its own. It needs minLoopMemory with small buffers, and fullLoopMemory with the usual ones.
	minLoopMemory  = 256 << 20
	fullLoopMemory = 512 << 20
	// openingMemory is set aside for each log or store that is being opened. A log reads
	// a whole segment, and a store may replay several memtables.
	openingMemory = 512 << 20

	// Active actors may fill 1/actorsDivisor of the memory, without their room for garbage.
	actorsDivisor = 8
	actorBytes    = 4 << 10
)

// memoryOf returns the memory that a configuration states, or an unlimited one.
func memoryOf(c *settings.Config) memory { return memory(cmp.Or(c.Memory, math.MaxInt64)) }

// count returns how many things of a size fit, from 1 to most.
func (m memory) count(size int64, most int) int { return int(max(1, min(int64(m)/size, int64(most)))) }

// isScarceFor reports whether the logs and stores need small buffers. A data directory
// keeps its shard loops, so it may have more than the memory suits.
func (m memory) isScarceFor(shardLoops int) bool { return int64(m)/int64(shardLoops) < fullLoopMemory }

// logTailBytes is raftlog.Config.TailBytes.
func (m memory) logTailBytes(shardLoops int) int {
	if m.isScarceFor(shardLoops) {
		return limits.LogTail / shardLoops
	}
	return limits.LogTail
}

// activeActors is host.Config.Live, for a node that has replicas of so many shards.
func (m memory) activeActors(shards int) int {
	return m.count(actorsDivisor*actorBytes*int64(max(shards, 1)), host.MaxLive)
}
