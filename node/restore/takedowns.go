package restore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/actors/journal"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/takedown"
)

// Takedowns are what a restore leaves out, besides what the backup itself lists.
type Takedowns struct {
	Found backup.Found // beside the backup
	given []takedown.List
	ids   []string // each stands for all ids of the same bytes
}

// ReadFile adds a list, a file with one media id on each line, or the list in a stopped node's data directory.
func (t *Takedowns) ReadFile(path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		list, err := takedownsOfNode(path)
		if err == nil {
			t.given = append(t.given, list)
		}
		return err
	}
	data, err := plaintext.ReadFile(path, limits.TakedownListBytes)
	if err != nil {
		return err
	}
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		list, err := takedown.Decode(data)
		if err == nil {
			t.given = append(t.given, list)
		}
		return err
	}
	n := 0
	for line := range strings.Lines(string(data)) {
		if n++; n > limits.TakedownMarks {
			return fmt.Errorf("it has more than %d lines", limits.TakedownMarks)
		}
		id := strings.Trim(line, "\ufeff \t\r\n")
		if id == "" {
			continue
		}
		if err := ident.CheckMediaID(id); err != nil {
			return fmt.Errorf("line %d %w", n, err)
		}
		t.ids = append(t.ids, id)
	}
	return nil
}

// takedownsOfNode reads the journal of takedowns from a data directory, including the end of its log.
func takedownsOfNode(path string) (list takedown.List, err error) {
	s := &Survivors{replicas: map[uint32]replica{}}
	defer func() { err = errors.Join(err, s.Close()) }()
	if err := s.add(path); err != nil {
		return list, err
	}
	number := placement.ShardOf(ident.TakedownJournal, s.view.Shards)
	r, ok := s.replicas[number]
	if !ok {
		return list, fmt.Errorf("this node has no replica of shard %d, which holds the takedowns; give another node's directory", number)
	}
	if err := r.replay(); err != nil {
		return list, err
	}
	list = takedown.List{Cluster: s.view.Cluster, Marks: takedown.Marks{}}
	if list.AsOf, err = s.nodes[0].dir.LastTime(); err != nil {
		return list, err
	}
	return list, journal.EachRecord(host.StoredRows(r.store, r.space()).Local(ident.TakedownJournal), list.Marks.AddRecord)
}

// clockMargin allows for the clocks of two clusters.
const clockMargin = time.Minute

// ranBeside reports whether a list is of another cluster that was restored while the source still ran.
// That is no successor, but may be a copy with the same accounts and files, as for a test.
func (t *Takedowns) ranBeside(list takedown.List, source backup.Header) bool {
	restored := actor.Era(list.Era).Start()
	return list.Cluster != source.Cluster && list.Era != 0 &&
		(restored.Unix() < source.Started.Unix() || t.Found.RanAfter(source.Cluster, restored.Add(clockMargin)))
}

func (t *Takedowns) lists(source backup.Header) []takedown.List {
	return append(slices.DeleteFunc(slices.Clone(t.Found.Lists), func(l takedown.List) bool { return t.ranBeside(l, source) }), t.given...)
}

func (t *Takedowns) marks(source backup.Header) takedown.Marks {
	marks := takedown.Marks{}
	for _, list := range t.lists(source) {
		marks.Add(list.Marks)
	}
	for _, id := range t.ids {
		marks[takedown.Bytes(source.Cluster, id)] = takedown.Always // the new cluster's uploads have another hash
	}
	return marks
}

// Report says up to when the takedowns of a cluster are known. Another may be restored from it.
func (t *Takedowns) Report(out io.Writer, source backup.Header) {
	known := map[string]time.Time{source.Cluster: {}}
	for _, list := range t.Found.Lists {
		known[list.Cluster] = time.Time{}
	}
	for _, list := range t.lists(source) {
		if list.AsOf.After(known[list.Cluster]) {
			known[list.Cluster] = list.AsOf
		}
	}
	for _, id := range slices.Sorted(maps.Keys(known)) {
		switch at := known[id]; {
		case at.IsZero() && id == source.Cluster:
			fmt.Fprintf(out, "Found no list of takedowns of cluster %s. If it took files down later, they come back, unless another list or --taken-down names them.\n", id)
		case at.IsZero():
			fmt.Fprintf(out, "Ignored the takedowns of cluster %s, which ran at the same time as the backup's. --taken-down applies its list.\n", id)
		case id == source.Cluster:
			fmt.Fprintf(out, "A list has the takedowns of cluster %s up to %s.\n", id, at.Format(time.RFC3339))
		default:
			fmt.Fprintf(out, "A list has the takedowns of another cluster, %s, up to %s. If that was a test copy, move its lists away and restore again.\n", id, at.Format(time.RFC3339))
		}
	}
}

// takenDown is era.Takedowns.Removed.
func (t *target) takenDown(name string, all bool) error {
	if !all {
		t.shared++
		return nil
	}
	t.leftOut++
	return t.media.Remove(name)
}
