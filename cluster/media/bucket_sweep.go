package media

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/persistence/files"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// sweepObjects is how many objects one periodic sweep lists.
const sweepObjects = 100_000

// sweepBucket is the sweep of a node that keeps its files in S3.
func (s *sweeper) sweepBucket(ctx context.Context, bucket *Bucket, v *control.View, report *controlpb.MediaReport) error {
	recorded, err := s.recorded(ctx, v)
	if err != nil {
		return err
	}
	s.cfg.BucketLease.Take(ctx)
	err = s.emptyFolder(ctx)
	left, _ := s.cfg.Dir.Usage()
	report.UnderReplicated = uint64(left)
	s.last.Store(report)
	hasShards := slices.ContainsFunc(v.Members, func(m control.Member) bool { return m.Node == s.cfg.Node && m.Has(control.RoleData) })
	if !hasShards || time.Since(s.listedAt) < s.cfg.SweepEvery() {
		return err
	}
	return errors.Join(err, s.deleteOrphans(ctx, bucket, v, recorded, sweepObjects))
}

// emptyFolder moves the files in the data directory to the bucket. It returns the first error.
func (s *sweeper) emptyFolder(ctx context.Context) error {
	stored, first := s.cfg.Dir.List()
	for name := range stored {
		err := s.replicas.repairs.repair(ctx, name, false)
		if first = cmp.Or(first, err); err != nil && !errors.Is(err, files.ErrNoCopy) {
			break // the other files would fail too, each after a timeout
		}
	}
	return first
}

// deleteOrphans lists the next objects in turn, and deletes those without a record. It asks
// only about names in this node's shards that its replicas do not have.
func (s *sweeper) deleteOrphans(ctx context.Context, bucket *Bucket, v *control.View, recorded map[string]int64, limit int) error {
	names, err := bucket.list(ctx, v.Cluster, s.listed, limit)
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, used := recorded[name]; !used && ident.IsFileName(name) && slices.Contains(s.replicas.homes(v, name), s.cfg.Node) {
			err = s.deleteIfOrphan(ctx, bucket, v, name)
		}
		// An object that keeps failing must not hold up those behind it.
		if s.listed = name; err != nil {
			return err
		}
	}
	if s.listedAt = time.Now(); len(names) < limit {
		s.listed = ""
	}
	return nil
}

func (s *sweeper) deleteIfOrphan(ctx context.Context, bucket *Bucket, v *control.View, name string) error {
	file, err := s.records.describe(ctx, name)
	if err != nil || file != nil {
		return err
	}
	return unlessShared(ctx, s.cfg.BucketLease, func() error {
		err := bucket.remove(ctx, v.Cluster, name)
		if err == nil {
			s.replicas.repairs.done.WithLabelValues(repairUnused).Inc()
		}
		return err
	})
}

// move puts this node's copy of a file into the bucket, unless another node has, and deletes it.
func (p *repairs) move(ctx context.Context, bucket *Bucket, file *storepb.MediaFile) error {
	cfg := &p.replicas.cfg
	moved, err := bucket.has(ctx, cfg.View().Cluster, file)
	if err == nil && !moved {
		err = p.putCopy(ctx, bucket, file)
	}
	if err != nil {
		return fmt.Errorf("move %s to the bucket: %w", file.GetName(), err)
	}
	return unlessShared(ctx, cfg.DirLease, func() error { return cfg.Dir.Remove(file.GetName()) })
}

func (p *repairs) putCopy(ctx context.Context, bucket *Bucket, file *storepb.MediaFile) error {
	if !p.intact(file) {
		if err := p.fetch(ctx, file, repairDamaged); err != nil && !errors.Is(err, errElsewhere) {
			return err
		}
	}
	cfg := &p.replicas.cfg
	f, err := cfg.Dir.Open(file.GetName(), 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return bucket.put(ctx, cfg.View().Cluster, file, io.NewSectionReader(f, 0, int64(file.GetSize())))
}

// serveObject sends a file from the bucket to a node that lacks the setting, as it does
// during a rolling restart.
func (p *peers) serveObject(ctx context.Context, bucket *Bucket, w io.Writer, name string, offset int64) error {
	cfg := &p.replicas.cfg
	body, err := bucket.get(ctx, cfg.View().Cluster, name, offset)
	if err != nil {
		return err
	}
	defer body.Close()
	_, _ = io.Copy(w, body) // the receiver notices a short body
	return nil
}
