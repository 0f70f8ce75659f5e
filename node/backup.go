package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	records "github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/retention"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/cluster/status"
)

func (n *Node) openBackups() {
	n.backups = backup.Start(backup.Config{
		Node: n.dir.Node(), Cluster: n.cluster, Media: n.media, Terms: n.backupTerms, Lease: n.places.backups,
		Export: func(ctx context.Context) (map[uint32]shard.Snapshot, error) {
			return n.shardLoops.export(ctx, n.history)
		},
		NewLister: func() backup.FileLister { return &records.FileLister{} }, Log: n.cfg.Log.With("part", "backup"), Registry: n.registry,
	})
	n.schedule = scheduledBackups{service: n.backups, disk: &n.disk, keyName: &n.live.BackupKey}
	n.warnings.Add(n.schedule.diskWarning)
	n.checks.Add(func() *status.Problem {
		cause := n.backups.Report().GetError()
		if cause == "" {
			return nil
		}
		return &status.Problem{Kind: "backup", Cause: "its scheduled backup failed (" + cause + ")", Next: "Fix that error; the node retries within 5 minutes."}
	}, func() *status.Problem {
		cause := n.backups.TakedownError()
		if cause == "" {
			return nil
		}
		return &status.Problem{
			Kind: "takedowns", Cause: "it cannot store the list of takedowns (" + cause + ")",
			Next: "Fix that error, or a restore may bring back files that were taken down; the node keeps retrying.",
		}
	})
}

// export is shard.Set.Export for all loops at once.
func (s loopSet) export(ctx context.Context, history *retention.History) (map[uint32]shard.Snapshot, error) {
	parts, errs := make([]map[uint32]shard.Snapshot, len(s)), make([]error, len(s))
	var exports sync.WaitGroup
	for i, l := range s {
		exports.Go(func() {
			if parts[i], errs[i] = l.replicas.Export(ctx); errs[i] == nil && history.Terms().Keeps() {
				errs[i] = drainOutboxes(ctx, l, parts[i])
			}
		})
	}
	exports.Wait()
	all := map[uint32]shard.Snapshot{}
	for _, part := range parts {
		maps.Copy(all, part)
	}
	if err := errors.Join(errs...); err != nil {
		for _, snapshot := range all {
			snapshot.Close()
		}
		return nil, err
	}
	return all, nil
}

// drainTimeout is how long an export waits for other shards to take its shards' steps. It looks
// every drainPoll.
const drainTimeout, drainPoll = 10 * time.Second, 10 * time.Millisecond

// drainOutboxes waits until the steps in the snapshots' outboxes have arrived. It closes and removes
// the snapshot of a shard that the loop does not lead until then.
func drainOutboxes(ctx context.Context, l *loop, snapshots map[uint32]shard.Snapshot) error {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	// The loop owns both maps during a call, and for good after one that has failed.
	waiting, drained := map[uint32]func() (done, leads bool){}, map[uint32]bool{placement.Control: true}
	err := l.call(ctx, func() error {
		for _, h := range l.hosts {
			waiting[h.Number()] = h.Drain()
		}
		return nil
	})
	for err == nil && len(waiting) > 0 {
		time.Sleep(drainPoll)
		err = l.call(ctx, func() error {
			for id, check := range waiting {
				if done, leads := check(); done || !leads {
					drained[id] = done
					delete(waiting, id)
				}
			}
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("wait for the messages that are in transit between shards: %w", err)
	}
	for id, s := range snapshots {
		if !drained[id] {
			s.Close()
			delete(snapshots, id)
		}
	}
	return nil
}
