package node

import (
	"cmp"
	"math"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/node/settings"
)

// memory is the node's memory in bytes. Its methods compute the sizes that operators cannot configure.
// settings.FitMemory scales the configurable ones.
type memory int64

const (
	// Each shard loop has its own log and store. A loop needs minLoopMemory if they use small buffers, and
	// fullLoopMemory if they use full-size buffers.
	minLoopMemory  = 256 << 20
	fullLoopMemory = 512 << 20
	// openingMemory is set aside for each log or store that is being opened. A log reads
	// a whole segment, and a store may replay several memtables.
	openingMemory = 512 << 20

	// Active actors may use 1/actorsDivisor of the memory, not counting the headroom for garbage collection.
	actorsDivisor = 8
	actorBytes    = 4 << 10
)

// memoryOf returns c.Memory, or math.MaxInt64 (unlimited) if c.Memory is 0.
func memoryOf(c *settings.Config) memory { return memory(cmp.Or(c.Memory, math.MaxInt64)) }

// count returns how many items of `size` bytes fit in m, clamped to the range [1, most].
func (m memory) count(size int64, most int) int { return int(max(1, min(int64(m)/size, int64(most)))) }

// isScarceFor reports whether the logs and stores need small buffers. The number of shard loops is fixed for an
// existing data directory, so a node may have to run more loops than its memory would normally allow.
func (m memory) isScarceFor(shardLoops int) bool { return int64(m)/int64(shardLoops) < fullLoopMemory }

// logTailBytes returns the value for raftlog.Config.TailBytes.
func (m memory) logTailBytes(shardLoops int) int {
	if m.isScarceFor(shardLoops) {
		return limits.LogTail / shardLoops
	}
	return limits.LogTail
}

// activeActors returns the limit on active actors per shard (host.Config.Live), given the number of shards of which the
// node has a replica.
func (m memory) activeActors(shards int) int {
	return m.count(actorsDivisor*actorBytes*int64(max(shards, 1)), host.MaxLive)
}
