package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"path/filepath"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/lease"
	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/reread"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/store"
)

// How often a node looks at its leases. A bucket charges for each request.
const directoryPoll, bucketPoll = 2 * time.Second, 20 * time.Second

// places are the folders and buckets outside the data directory's disk. A copy of the node may use them too.
type places struct {
	dir      *datadir.Dir
	log      *slog.Logger
	warnings *status.Checks

	mediaDisk              *reread.Mount
	media, bucket, backups *lease.Lease
}

func (p *places) leases() []*lease.Lease { return []*lease.Lease{p.media, p.bucket, p.backups} }

func (p *places) open(n *Node) {
	p.dir, p.log, p.warnings = n.dir, n.cfg.Log, &n.warnings
	folder := lease.FolderOf(n.dir.Node())
	p.watchMediaDisk(n.watcher)
	n.checks.Add(p.mediaDiskProblem)

	p.media = p.newLease("media", "media/", func() time.Duration { return directoryPoll }, func(ctx context.Context) (lease.Folder, error) {
		hasDisk, err := reread.Await(ctx, func() (bool, error) {
			err := p.mediaDisk.Do(n.dir.CheckMedia)
			return n.dir.MediaHasDisk(), err
		})
		if err != nil || !hasDisk {
			return nil, err
		}
		return backup.Directory(filepath.Join(n.dir.Media(), folder)), nil
	})

	sweepEvery := n.cfg.Media.SweepEvery
	p.bucket = p.newLease("bucket", "the cluster's folder in media-store", func() time.Duration { return min(bucketPoll, sweepEvery) }, func(context.Context) (lease.Folder, error) {
		bucket := n.bucket.inForce(n.live.Load())
		if bucket == nil || !n.cfg.IsDataNode() { // only data nodes delete
			return nil, nil
		}
		return media.Objects{Bucket: bucket, Folder: path.Join(n.dir.Cluster(), folder)}, nil
	})

	p.backups = p.newLease("backups", "backup-to", func() time.Duration { return backupsPoll(n.backups.Schedule()) }, func(ctx context.Context) (lease.Folder, error) {
		return n.backups.Schedule().Sub(ctx, folder)
	})
}

func backupsPoll(plan *backup.Schedule) time.Duration {
	if plan != nil && plan.Disk == nil {
		return min(bucketPoll, plan.Every)
	}
	return directoryPoll
}

func (p *places) newLease(place, name string, poll func() time.Duration, folder func(context.Context) (lease.Folder, error)) *lease.Lease {
	saved, err := p.dir.Lease(place)
	if err != nil { // not worth refusing to start
		p.log.Warn("cannot read which leases belong to this node", "err", err)
	}
	warning := status.Problem{
		Kind:  "copy",
		Cause: fmt.Sprintf("it deletes nothing in %s, because a copy of this node has also used that location (a clone, or this node before a rollback to a disk snapshot)", name),
		Next:  fmt.Sprintf("Stop the copy permanently. Deletions resume after %.0f days, or when you delete %s there.", lease.Abandoned.Hours()/24, lease.FolderOf(p.dir.Node())),
	}

	l := lease.New(lease.Config{
		Folder: folder, Poll: poll, Saved: saved,
		Save:      func(memory []byte) error { return p.dir.SetLease(place, memory) },
		FoundCopy: func() { settings.LogWarning(p.log, warning) },
	})
	p.warnings.Add(func() *status.Problem {
		if !l.Shared() {
			return nil
		}
		return &warning
	})
	return l
}

func (p *places) watchMediaDisk(watcher fileWatcher) {
	p.mediaDisk = reread.NewMount(watcher.poll(func() error {
		_, _ = store.FreeBytes(p.dir.Media()) // a network mount answers CheckMedia from its cache, but not this call
		return p.dir.CheckMedia()
	}))

	var failing bool
	watcher.poll(func() error { // a look that hangs cannot log
		err := p.mediaDisk.Err()
		if err != nil && !failing {
			p.log.Error("cannot use the media disk", "err", err)
		}
		failing = err != nil
		return nil
	})
}

func (p *places) mediaDiskProblem() *status.Problem {
	err := p.mediaDisk.Err()
	if err == nil {
		return nil
	}
	next := "Mount the disk. If you have replaced or emptied it, create the empty file .rookery-media in media/."
	if errors.Is(err, reread.ErrSilent) {
		next = "Check the disk of media/ and its mount. The node uses that disk again once it responds."
	}
	return &status.Problem{Kind: "media-disk", Cause: fmt.Sprintf("it stores no media files (%v)", err), Next: next}
}
