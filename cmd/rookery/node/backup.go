package node

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"sync"

	records "github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/shard"
)

func (n *Node) openBackups() {
	n.backups = backup.Start(backup.Config{
		Node: n.dir.Node(), Cluster: n.agent, Media: n.media, Export: n.export,
		NewLister: func() backup.FileLister { return &records.FileLister{} }, Log: n.cfg.Log.With("part", "backup"), Registry: n.registry,
	})
}

func (n *Node) serveBackupRows(w http.ResponseWriter, r *http.Request) { n.backups.ServeRows(w, r) }

// export is shard.Set.Export for all loops at once.
func (n *Node) export(ctx context.Context) (map[uint32]shard.Snapshot, error) {
	parts, errs := make([]map[uint32]shard.Snapshot, len(n.shardLoops)), make([]error, len(n.shardLoops))
	var exports sync.WaitGroup
	for i, l := range n.shardLoops {
		exports.Go(func() { parts[i], errs[i] = l.replicas.Export(ctx) })
	}
	exports.Wait()
	all := map[uint32]shard.Snapshot{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	if err := errors.Join(errs...); err != nil {
		for _, s := range all {
			s.Close()
		}
		return nil, err
	}
	return all, nil
}
