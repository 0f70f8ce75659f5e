package node

import (
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/raftlog"
)

// light reports whether the loop belongs to a gateway that has no log, no store and no store readers.
func (l *loop) light() bool { return l.store == nil }

// needsStorage is false for a gateway that never had a replica. A former data node must
// hand over its replicas, and remember their ids.
func (n *Node) needsStorage() (bool, error) {
	if n.cfg.IsDataNode() || n.dir.Origin() == datadir.Creates || n.dir.ShardLoops() > 1 {
		return true, nil
	}
	if n.dir.New() {
		// The directory stays New, so a start that needs a log and a store creates them.
		n.dir.RemoveEmptyParts()
		return false, nil
	}
	log, err := raftlog.Open(raftlog.Config{Dir: n.dir.Log(), Missing: raftlog.Refuse, Logger: n.cfg.Log.With("part", "raftlog")})
	if err != nil {
		return false, err
	}
	used := len(log.Groups()) > 0
	return used, log.Close()
}

// storage returns what the loop's Raft groups are kept in.
func (l *loop) storage() (shard.Log, shard.Store, shard.Rows) {
	if l.store == nil {
		return shard.NoStorage{}, shard.NoStorage{}, nil
	}
	return raftLogOf(l), storeAdapter{l.store}, metaKeeper{rowsAdapter{l.store}, &l.arrivedMeta}
}

// raftLogOf is a variable so that tests can slow the log's syncs down.
var raftLogOf = func(l *loop) shard.Log { return shard.SegmentLog{Log: l.log} }
