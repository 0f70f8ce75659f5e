package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/domain/feature"
)

// viewName is readable by its owner only, because it holds the keys that sign tokens.
const viewName = "view"

// Cluster is the id of the node's cluster, a UUID; empty until it is known.
func (d *Dir) Cluster() string { return d.id.Load().Cluster }

// Number returns the node's number in its cluster, or 0 until it is known.
func (d *Dir) Number() uint16 { return d.id.Load().Number }

// Shards returns the cluster's number of shards, or 0 until it is known.
func (d *Dir) Shards() uint32 { return d.id.Load().Shards }

// Origin returns how the node entered its cluster. It is empty before Begin.
func (d *Dir) Origin() Origin { return d.id.Load().Origin }

// Incarnation returns how often Begin has been called on this directory.
func (d *Dir) Incarnation() uint64 { return d.id.Load().Incarnation }

// Level returns the highest feature level whose data the directory may hold.
func (d *Dir) Level() feature.Level { return d.id.Load().Level }

// RecordLevel raises Level and waits for the disk. From then on a binary that does
// not support the level refuses the directory. A lower level changes nothing.
func (d *Dir) RecordLevel(level feature.Level) error {
	if level > feature.Newest {
		return fmt.Errorf("datadir: cannot record feature level %d: this version supports up to level %d", level, feature.Newest)
	}
	if level <= d.Level() {
		return nil
	}
	return d.change(func(id *identity) { id.setLevel(level) })
}

// Begin records a start of the node, which is to create a cluster or to join one.
// Earlier starts take precedence: a node that is in a cluster stays in it, at its
// feature level. A new cluster starts at the newest level.
func (d *Dir) Begin(o Origin) error {
	if err := d.checkNoCopy(); err != nil {
		return err
	}
	id := *d.id.Load()
	if id.Elected {
		o = Creates
	}
	prepared := id.Prepared || id.Incarnation == 0 && id.Origin != ""
	if d.undecided() {
		// An interrupted first start decided nothing.
		id.Cluster, id.Origin, id.Level = "", o, feature.Base
		if o == Creates {
			id.Cluster = uuid.NewString()
		}
	}
	// A node that has begun to create its cluster is in it, even without a number.
	created := id.Origin == Creates && !d.New()
	if id.Number == 0 && id.Origin != o && !created {
		how := "start it with --join and the address of a running node"
		if id.Origin == Creates {
			how = "start it without --join"
		}
		return fmt.Errorf("%w: %s is for a node that %s cluster %s, and this start %s one: %s", ErrOrigin, d.path, id.Origin, id.Cluster, o, how)
	}
	if id.Origin == Creates && d.New() {
		id.Level = feature.Newest // a new cluster has no older members
	}
	return d.change(func(was *identity) {
		was.setLevel(id.Level)
		was.Cluster, was.Origin, was.Prepared = id.Cluster, id.Origin, prepared
		was.Incarnation++
	})
}

// undecided reports whether earlier starts can be ignored: the directory was neither
// prepared nor ever in use.
func (d *Dir) undecided() bool {
	id := d.id.Load()
	return d.New() && id.Number == 0 && !id.Prepared && (id.Origin == "" || id.Incarnation > 0)
}

// Prepare assigns an unused directory to a cluster, which its node is to create or to
// join. The directory of a member of that cluster stays as it is.
func (d *Dir) Prepare(cluster string, o Origin) error {
	id := d.id.Load()
	if id.Cluster == cluster && (id.Number != 0 || id.Prepared && id.Origin == o) {
		return nil // already prepared
	}
	if id.Incarnation > 0 || id.Origin != "" && (id.Origin != o || id.Cluster != cluster) {
		return fmt.Errorf("%w: %s already belongs to a node", ErrOrigin, d.path)
	}
	return d.change(func(id *identity) { id.Cluster, id.Origin = cluster, o })
}

// SetMembership records which cluster admitted the node, and under which number. It
// also records the number of shards, without which no user can be located.
func (d *Dir) SetMembership(cluster string, number uint16, shards uint32) error {
	if d.id.Load().Cluster == cluster && d.id.Load().Number == number {
		return nil
	}
	if d.id.Load().Number != 0 || d.id.Load().Cluster != "" && d.id.Load().Cluster != cluster {
		return fmt.Errorf("%w: %s is node %d of cluster %s, and cannot be node %d of %s", ErrOrigin, d.path, d.id.Load().Number, d.id.Load().Cluster, number, cluster)
	}
	return d.change(func(id *identity) { id.Cluster, id.Number, id.Shards = cluster, number, shards })
}

// SetNumber replaces the number of a member, and waits for the disk.
func (d *Dir) SetNumber(number uint16) error {
	return d.change(func(id *identity) { id.Number = number })
}

// View returns what SetView last stored, or nil.
func (d *Dir) View() ([]byte, error) { return d.read(viewName) }

// read returns what replace has written, or nil if there is no such file.
func (d *Dir) read(name string) ([]byte, error) {
	data, err := os.ReadFile(d.part(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("datadir: %w", err)
	}
	return data[:max(0, len(data)-1)], nil // a file ends with a newline
}

// SetView stores the node's view of its cluster and waits for the disk. Any goroutine
// may call it, one at a time, until Close.
func (d *Dir) SetView(view []byte) error { return replace(d.path, viewName, view) }
