package restore

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/journal"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/takedown"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// disks are the data directories of one cluster from which takedowns were read.
type disks struct {
	view *control.View // the newest of theirs
	read []uint16      // the nodes that had a replica of the journal
}

// readNode adds the journal in a data directory, including the end of its log. A node may have none.
func (t *Takedowns) readNode(path string) (err error) {
	s := &Survivors{replicas: map[uint32]replica{}}
	defer func() { err = errors.Join(err, s.Close()) }()
	if err := s.add(path); errors.Is(err, datadir.ErrMissing) {
		return errors.New("it lacks a log or a store, so it may be a gateway's directory; use a data node's directory")
	} else if err != nil {
		return err
	}
	if t.disks == nil {
		t.disks = map[string]*disks{}
	}
	d := t.disks[s.view.Cluster]
	if d == nil {
		d = &disks{}
		t.disks[s.view.Cluster] = d
	}
	if s.view.Newer(d.view) {
		d.view = s.view
	}
	r, ok := s.replicas[d.shard()]
	if !ok {
		return nil
	}
	if err := r.replay(); err != nil {
		return err
	}
	list := takedown.List{Cluster: s.view.Cluster, Marks: takedown.Marks{}}
	d.read, t.given = append(d.read, s.nodes[0].dir.Number()), append(t.given, list)
	return journal.EachRecord(host.StoredRows(r.store, r.space()).Local(ident.TakedownJournal), list.Marks.AddRecord)
}

func (d *disks) shard() uint32 { return placement.ShardOf(ident.TakedownJournal, d.view.Shards) }

// report warns unless the replicas that were left out are too few to have committed a takedown alone.
func (d *disks) report(out io.Writer) {
	all := d.view.Of(d.shard())
	missing := slices.DeleteFunc(slices.Clone(all), func(node uint16) bool { return slices.Contains(d.read, node) })
	if len(missing) <= len(all)/2 {
		fmt.Fprintf(out, "The data directories have all takedowns of cluster %s.\n", d.view.Cluster)
		return
	}
	fmt.Fprintf(out, "WARNING: the data directories lack the takedowns that cluster %s made while their nodes were down or lagging. "+
		"Add the data directories of nodes %v with --taken-down, if you have them.\n", d.view.Cluster, missing)
}
