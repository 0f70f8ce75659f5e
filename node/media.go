package node

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host"
	records "github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/persistence/files"
	"github.com/rookery-im/rookery/persistence/store"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func mediaKinds(settings *settings.Live) actor.Kinds {
	return records.Kinds(records.Settings{Current: func() records.Settings {
		c := settings.Load()
		return records.Settings{TimeToLive: c.TimeToLive, Quota: c.Media.Quota}
	}})
}

func (n *Node) openMedia() error {
	n.places.open(n)
	c := n.cfg.Media
	dir, err := files.Open(files.Config{
		Path: n.dir.Media(), Reserve: n.cfg.DiskReserve + c.Reserve, Free: store.FreeBytes, Mounted: n.dir.CheckMedia, Mount: n.places.mediaDisk,
	})
	if err != nil {
		return wrap("open media", err)
	}
	atMostTimeToLive := func(d time.Duration) func() time.Duration {
		return func() time.Duration { return min(d, n.live.Load().TimeToLive) }
	}
	n.media = media.Start(media.Config{
		Node: n.dir.Node(), Dir: dir, Ask: n.requests.Ask, Records: n.shardLoops.visitMedia,
		View: n.agent.View, ShardOf: n.routing.shardOf, Tunnel: n.agent.Tunnel, Actors: n.observer.Handler(),
		DirLease: n.places.media, BucketLease: n.places.bucket,
		Bucket:         func() *media.Bucket { return n.bucket.inForce(n.live.Load()) },
		Backup:         notForGateways(func(w http.ResponseWriter, r *http.Request) { n.backups.ServeRows(w, r) }),
		StoreTakedowns: func(ctx context.Context) { n.backups.StoreTakedowns(ctx) },
		ResumeWithin:   atMostTimeToLive(limits.MediaResumeWithin),
		SweepEvery:     atMostTimeToLive(c.SweepEvery), Now: n.clock.Earliest, Log: n.cfg.Log.With("part", "media"), Registry: n.registry,
	})
	n.disk.media = n.media
	n.checks.Add(n.bucket.failure.Load)
	n.openBackups()
	n.agent.SetMedia(n.media)
	return nil
}

// mediaPage is how many files' records the loop reads in one go.
const mediaPage = 64

// visitMedia calls visit, off the loop, for each confirmed media id in the loops' replicas.
func (s loopSet) visitMedia(ctx context.Context, visit func(*nodepb.MediaView)) error {
	for _, l := range s {
		if err := l.visitMedia(ctx, visit); err != nil {
			return err
		}
	}
	return nil
}

func (l *loop) visitMedia(ctx context.Context, visit func(*nodepb.MediaView)) error {
	var hosts []*host.Shard
	if err := l.call(ctx, func() error { hosts = slices.Clone(l.hosts); return nil }); err != nil {
		return err
	}
	for _, h := range hosts {
		for after, more := "", true; more; more = after != "" {
			page, last, err := l.readMedia(ctx, h, after)
			if err != nil {
				return err
			}
			after = last
			for _, id := range page {
				visit(id)
			}
		}
	}
	return nil
}

// readMedia returns the confirmed ids of a shard's next files, and where to continue.
func (l *loop) readMedia(ctx context.Context, h *host.Shard, after string) ([]*nodepb.MediaView, string, error) {
	var page []*nodepb.MediaView
	done := make(chan error, 1)
	err := l.call(ctx, func() error {
		h.ReadActors(ident.FilePrefix, ident.FileActorLen, after, mediaPage, func(rows actor.Rows) error {
			ids, err := records.ConfirmedIDs(rows)
			page = append(page, ids...)
			return err
		}, func(last string, err error) {
			after = last
			done <- err
		})
		return nil
	})
	if err != nil {
		return nil, "", err
	}
	select {
	case err := <-done:
		return page, after, err
	case <-ctx.Done():
		return nil, "", context.Cause(ctx)
	case <-l.done:
		return nil, "", errLoopBusy
	}
}
