package node

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host"
	records "github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/files"
	"github.com/rookery-im/rookery/persistence/store"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// MediaConfig configures media. A zero field means its default.
type MediaConfig struct {
	// MaxBytes limits an image, a video or a recording, and DocumentMaxBytes a document.
	MaxBytes, DocumentMaxBytes int64
	// Quota is how many bytes a user may upload on one day.
	Quota int64
	// VaultBytes limits the files that one vault lists, together.
	VaultBytes int64
	// Reserve is how many bytes media leaves free on the disk, besides Config.DiskReserve.
	Reserve int64
	// PublicURL begins every signed link.
	PublicURL string
	// SweepEvery is the time between two sweeps of the node's files.
	SweepEvery time.Duration
	// S3, if its URL is set, keeps the files instead of the data directory.
	S3 S3Config
}

func (c MediaConfig) withDefaults() MediaConfig {
	c.MaxBytes, c.DocumentMaxBytes = cmp.Or(c.MaxBytes, limits.MediaBytes), cmp.Or(c.DocumentMaxBytes, limits.MediaDocumentBytes)
	c.Quota, c.Reserve = cmp.Or(c.Quota, limits.MediaQuota), cmp.Or(c.Reserve, limits.MediaReserve)
	c.VaultBytes = cmp.Or(c.VaultBytes, limits.VaultBytes)
	c.SweepEvery = cmp.Or(c.SweepEvery, limits.MediaSweepEvery)
	c.S3.Region, c.S3.Style = cmp.Or(c.S3.Region, defaultS3Region), cmp.Or(c.S3.Style, "auto")
	return c
}

func (c MediaConfig) check(check func(ok bool, settings, problem string, args ...any)) {
	check(c.MaxBytes >= 0 && c.MaxBytes <= limits.MediaBytesMax, "media-size", "%d is not from 1 to %d", c.MaxBytes, limits.MediaBytesMax)
	check(c.DocumentMaxBytes >= 0 && c.DocumentMaxBytes <= limits.MediaBytesMax, "media-document-size", "%d is not from 1 to %d", c.DocumentMaxBytes, limits.MediaBytesMax)
	check(c.Quota >= 0, "media-quota", "%d is negative", c.Quota)
	check(c.VaultBytes >= 0, "vault-size", "%d is negative", c.VaultBytes)
	check(c.Reserve >= 0, "media-reserve", "%d is negative", c.Reserve)
	check(c.SweepEvery >= 0, "media-sweep-every", "%v is negative", c.SweepEvery)
	c.S3.check(check)
}

func mediaKinds(settings *live) actor.Kinds {
	return records.Kinds(records.Settings{Current: func() records.Settings {
		c := settings.Load()
		return records.Settings{TimeToLive: c.TimeToLive, Quota: c.Media.Quota}
	}})
}

func (n *Node) openMedia() error {
	n.places.open(n)
	c := n.cfg.Media.withDefaults()
	dir, err := files.Open(files.Config{Path: n.dir.Media(), Reserve: n.cfg.DiskReserve + c.Reserve, Free: store.FreeBytes, Mounted: n.dir.CheckMedia})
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
