// Package restore makes the data directory of a new one-node cluster, from a backup or from
// the directories of stopped nodes. It connects package backup, the storage and package era.
package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/actors/era"
	"github.com/rookery-im/rookery/actors/reshard"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/files"
	"github.com/rookery-im/rookery/persistence/mailbox"
	"github.com/rookery-im/rookery/persistence/raftlog"
	"github.com/rookery-im/rookery/persistence/store"
)

const (
	// flushBytes is the size of the overlay at which it is written.
	flushBytes = 32 << 20
	// No row in a store has a longer key or value.
	maxKey, maxValue = 1 << 10, limits.RowBytes
)

// storage is the open media of a data directory, with one shard loop's log and store.
type storage struct {
	log   shard.SegmentLog
	store *store.Store
	media *files.Dir
}

// openStorage creates the storage, or else opens it read-only.
func openStorage(dir *datadir.Dir, loop int, create bool) (s storage, err error) {
	missing, presence := raftlog.Refuse, store.MustExist
	if create {
		missing, presence = raftlog.Create, store.MayCreate
	}
	quiet, registry := slog.New(slog.DiscardHandler), prometheus.NewRegistry()
	if s.media, err = files.Open(files.Config{Path: dir.Media(), ReadOnly: !create, Reserve: store.DefaultReserve, Free: store.FreeBytes}); err != nil {
		return s, err
	}
	if s.log.Log, err = raftlog.Open(raftlog.Config{Dir: dir.LogOf(loop), Missing: missing, ReadOnly: !create, Metrics: raftlog.NewMetrics(registry), Logger: quiet}); err != nil {
		return s, err
	}
	cfg := storeConfig(dir.StoreOf(loop))
	cfg.Presence, cfg.ReadOnly = presence, !create
	if s.store, err = store.Open(cfg); err != nil {
		return s, errors.Join(err, s.log.Close())
	}
	return s, nil
}

func storeConfig(dir string) store.Config {
	return store.Config{Dir: dir, Split: mailbox.Part, Metrics: store.NewMetrics(prometheus.NewRegistry()), Logger: slog.New(slog.DiscardHandler)}
}

func (s storage) close() error { return errors.Join(s.store.Close(), s.log.Close()) }

// Build fills an empty directory with what read gives to the sink, and begins a new era. It returns
// the id of the new cluster. Nodes of the old one cannot join it.
func Build(ctx context.Context, path string, now func() time.Time, read func(backup.Sink) error) (cluster string, err error) {
	return Options{}.Build(ctx, path, now, read)
}

// Options change what Build makes.
type Options struct {
	Shards    uint32 // of the new cluster; 0 keeps their number
	Drill     bool   // see Outbound
	Takedowns Takedowns
	Out       io.Writer // if set, is told what was left out, and what calls outside
}

// Build is the function Build with these options.
func (o Options) Build(ctx context.Context, path string, now func() time.Time, read func(backup.Sink) error) (cluster string, err error) {
	err = datadir.Build(path, func(dir *datadir.Dir) (err error) {
		t := &target{ctx: ctx, wanted: o.Shards, check: o.Takedowns.Check, scratch: filepath.Join(dir.Path(), "old-shards")}
		if t.storage, err = openStorage(dir, 0, true); err != nil {
			return err
		}
		defer func() {
			t.closeSpool()
			if t.final != nil {
				err = errors.Join(err, t.final.Close())
			}
			err = errors.Join(err, t.close())
		}()
		outbound := &Outbound{Sink: t, Drill: o.Drill}
		faulty := &FaultyActors{Sink: outbound, Now: now()}
		if err := read(faulty); err != nil {
			return err
		}
		aged := reached(t.source, t.storedTime, now())
		takedowns := era.Takedowns{Cluster: t.source.Cluster, Lineage: t.lineage, Marks: o.Takedowns.marks(t.source), Removed: t.takenDown}
		if err := era.Begin(era.Config{
			Store: t.store, Shards: t.shards, ShardOf: t.shardOf, Now: now(), Lag: lag(aged, now()),
			Takedowns: takedowns, Skipped: faulty.skipped, Yield: t.yield,
		}); err != nil {
			return err
		}
		if err := outbound.setup.store(t, o.Drill); err != nil {
			return err
		}
		if err := faulty.mayReshard(); err != nil && t.final != nil {
			return err
		}
		if err := t.reshard(); err != nil {
			return err
		}
		if o.Out != nil {
			o.Takedowns.Report(o.Out, t.source)
			fmt.Fprintf(o.Out, "Left out %d media files that were taken down", t.leftOut)
			if t.shared > 0 {
				fmt.Fprintf(o.Out, ", and some ids of %d more", t.shared)
			}
			fmt.Fprintln(o.Out, ".")
			outbound.Report(o.Out)
			faulty.Report(o.Out)
			reportExpiry(o.Out, t.source, aged, now())
		}
		cluster = dir.Cluster()
		return errors.Join(t.flush(), shard.InitLog(t.log, dir.Node(), t.shards), dir.SetLastTime(aged))
	})
	return cluster, err
}

// target is the backup.Sink that writes the new directory.
type target struct {
	storage
	ctx    context.Context
	shards uint32
	spool  *files.Spool // of the current file

	source          backup.Header
	check           func(backup.Header) error // ends the restore before it copies anything
	lineage         string                    // of the source
	storedTime      uint64                    // likewise
	leftOut, shared int                       // files of which all ids were taken down, and only some

	// With another number of shards, the rows first go into a store in scratch, and final
	// holds the directory's own. datadir.Build deletes scratch.
	wanted  uint32
	scratch string
	final   *store.Store
}

func (t *target) shardOf(id string) uint32 { return placement.ShardOf(id, t.shards) }

func (t *target) Begin(h backup.Header) error {
	if err := t.check(h); err != nil {
		return err
	}
	t.shards, t.source = h.Shards, h
	if t.wanted == 0 || t.wanted == h.Shards {
		return nil
	}
	scratch, err := store.Open(storeConfig(t.scratch))
	if err == nil {
		t.store, t.final = scratch, t.store
	}
	return err
}

// reshard copies the rows into the directory's own store, unless they are there.
func (t *target) reshard() error {
	if t.final == nil {
		return nil
	}
	if err := t.flush(); err != nil { // frees the memory
		return err
	}
	cfg := reshard.Config{From: t.store, To: t.final, FromShards: t.shards, ToShards: t.wanted, ShardOf: t.shardOf, Yield: t.yield}
	scratch := t.store
	t.store, t.final, t.shards = t.final, nil, t.wanted
	return errors.Join(reshard.Copy(cfg), scratch.Close())
}

func (t *target) Row(group uint32, key, value []byte) error {
	full := append(mailbox.Space{Shard: group}.Prefix(), key...)
	if mailbox.Part(full) == 0 || group > t.shards || len(full) > maxKey || len(value) > maxValue {
		return fmt.Errorf("%w: group %d has an invalid row", backup.ErrDamaged, group)
	}
	if group == placement.Control && t.lineage == "" {
		var err error
		if t.lineage, err = control.LineageOfRow(key, value); err != nil {
			return fmt.Errorf("%w: %w", backup.ErrDamaged, err)
		}
	}
	if group == placement.Control {
		t.storedTime = max(t.storedTime, control.StoredTimeOfRow(key, value))
	}
	if group != placement.Control || control.Restorable(key) {
		t.store.Put(full, value)
	}
	return t.yield()
}

func (t *target) Write(p []byte) (n int, err error) {
	if t.spool == nil {
		if t.spool, err = t.media.NewSpool(); err != nil {
			return 0, err
		}
	}
	return t.spool.Write(p)
}

// EndFile deletes the ids of a file that is not whole, or the node would look for it until they expire.
func (t *target) EndFile(name string, whole bool) error {
	defer t.closeSpool()
	id := ident.ActorOfFile(name)
	if whole && t.spool != nil {
		return cmp.Or(t.spool.Store(name), t.ctx.Err())
	}
	return era.Erase(t.store, mailbox.Space{Shard: t.shardOf(id)}.User(id))
}

func (t *target) closeSpool() {
	if t.spool != nil {
		t.spool.Close()
		t.spool = nil
	}
}

func (t *target) yield() error {
	if t.store.Bytes() < flushBytes {
		return t.ctx.Err()
	}
	return t.flush()
}

func (t *target) flush() error {
	frozen, _ := t.store.Freeze() // no other checkpoint runs
	frozen.Expedite()
	err := frozen.Write(t.ctx)
	t.store.Thaw(frozen, err)
	return err
}
