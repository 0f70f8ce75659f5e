package settings

import (
	"fmt"
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/retention"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/erasure"
	"github.com/rookery-im/rookery/persistence/store"
)

func storageRows() []Setting {
	return []Setting{{
		Name: "data", Scope: Machine, Doc: "Directory for all stored data",
		kind: path(required(func(c *Config) *string { return &c.Data }, "a directory")),
	}, {
		Name: "shards", Scope: Service, Doc: "Number of shards in a new cluster. To change the number later, restore a backup with `rookery restore --shards` (see docs/reference/backups.md)",
		kind: scalar(func(c *Config) *uint32 { return &c.Shards }, within(number[uint32](), 1, MaxShards)), byDefault: 64, zero: isRefused, isStrict: true,
	}, {
		Name: "loops", Scope: Machine, Doc: "Number of event loops. 0 selects one loop for every two cores, up to 8 loops. This automatic number is also limited to one loop per 256 MiB of memory. The number of loops that run shards is fixed when the data directory is created (see docs/operators/capacity.md)",
		kind: scalar(func(c *Config) *int { return &c.Loops }, within(number[int](), 0, limits.Loops)), isStrict: true,
	}, {
		Name: "time-to-live", Scope: Service, Doc: "How long an undelivered message stays queued. This is also how long a device may stay offline before it is unlinked",
		kind: scalar(func(c *Config) *time.Duration { return &c.TimeToLive }, least(duration(), time.Millisecond)), byDefault: limits.TimeToLive, zero: isRefused,
		usedBy: dataNodes, safer: service.Larger, deletes: true, failsSafely: true,
	}, {
		Name: "history", Scope: Service, Doc: "How long delivered messages are kept. The cluster stores one value for all nodes. To enable history or lengthen the period, you can change each node's configuration. The change takes effect once every data node has the new value. To shorten the period, you must use `rookery ctl setting set`",
		kind: quoted(scalar(func(c *Config) *time.Duration { return &c.History }, historyLength())), isStrict: true,
		usedBy: dataNodes, safer: service.Smaller, isComparedApart: true,
	}, {
		Name: "erase-within", Scope: Service, Doc: "Maximum time that acknowledged messages and deleted accounts remain on disk. A node erases deleted data from its disk twice per period, as long as the node's data keeps changing",
		kind: scalar(func(c *Config) *time.Duration { return &c.EraseWithin }, least(duration(), time.Second)), byDefault: erasure.DefaultWithin, isStrict: true,
		usedBy: dataNodes, safer: service.Smaller, failsSafely: true,
	}, {
		Name: "checkpoint-every", Scope: Machine, Doc: "Interval between checkpoints. Checkpoints reduce how much of the log a node must replay when it restarts",
		kind: scalar(func(c *Config) *time.Duration { return &c.CheckpointEvery }, positive(duration())), byDefault: shard.DefaultCheckpointEvery, zero: isRefused,
	}, {
		Name: "checkpoint-memory", Scope: Machine, Doc: "Amount of changed data in memory that triggers a checkpoint. If the changes reach four times this amount, sends are refused until the checkpoint completes",
		kind: scalar(func(c *Config) *int { return &c.CheckpointBytes }, within(size[int](), 1<<20, 256<<20)), byDefault: shard.DefaultCheckpointBytes, zero: isRefused,
	}, {
		Name: "checkpoint-log", Scope: Machine, Doc: "Amount of log growth that triggers a checkpoint",
		kind: scalar(func(c *Config) *int { return &c.CheckpointLog }, within(size[int](), 1<<20, 1<<30)), byDefault: shard.DefaultCheckpointLog, zero: isRefused,
	}, {
		Name: "disk-reserve", Scope: Machine, Doc: "Disk space that checkpoints must leave free. If less space is free, the node stops writing checkpoints but keeps appending to its log. The /readyz endpoint reports this condition",
		kind: scalar(func(c *Config) *int64 { return &c.DiskReserve }, within(size[int64](), 1<<20, 1<<40)), byDefault: store.DefaultReserve, zero: isRefused,
	}, {
		Name: "row-cache", Scope: Machine, Doc: "Size of the in-memory cache for the stored state (rows) of users and groups that have chatted recently. A cached user or group can be loaded without reading from disk",
		kind: scalar(func(c *Config) *int64 { return &c.RowCache }, within(size[int64](), 1<<20, 1<<40)), byDefault: store.DefaultCacheBytes,
	}, {
		Name: "hibernate-after", Scope: Machine, Doc: "How long an idle user stays in memory after activity in a conversation. A user who has only connected or disconnected stays in memory for 1s",
		kind: scalar(func(c *Config) *time.Duration { return &c.IdleActor }, within(duration(), 10*time.Millisecond, day)), byDefault: host.DefaultIdle, zero: isRefused,
	}}
}

// retention is the form of the setting history. It refuses 0, which could mean off or forever.
func historyLength() form[time.Duration] {
	return form[time.Duration]{"off, forever or a duration, at least 1s", func(s string) (time.Duration, error) {
		switch strings.ToLower(s) {
		case "off", "false": // tools that write YAML turn off into false
			return 0, nil
		case "forever":
			return HistoryForever, nil
		}
		d, err := parseDuration(s)
		if err != nil || d < time.Second {
			return 0, fmt.Errorf("%s is not off, forever or a duration of at least 1s, such as 90d", show(s))
		}
		return d, nil
	}, func(d time.Duration) string {
		switch d {
		case 0:
			return "off"
		case HistoryForever:
			return "forever"
		}
		return formatDuration(d)
	}}
}

// historyQuota is the form of the setting history-quota.
func historyQuota() form[int64] {
	bytes := least(size[int64](), 64<<10)
	return form[int64]{"unlimited or " + bytes.values, func(s string) (int64, error) {
		if strings.EqualFold(s, "unlimited") {
			return limits.NoHistoryQuota, nil
		}
		return bytes.parse(s)
	}, func(n int64) string {
		if n == 0 || n == limits.NoHistoryQuota {
			return "unlimited"
		}
		return bytes.format(n)
	}}
}

// HistoryForever is the Config.History that keeps messages until they are removed.
const HistoryForever time.Duration = retention.Forever
