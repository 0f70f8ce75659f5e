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
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/takedown"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// Takedowns are what a restore leaves out, besides what the backup itself lists.
type Takedowns struct {
	Searched bool            // a backup's folder was searched for lists
	Found    []takedown.List // there

	given   []takedown.List
	ids     []string          // each stands for all ids of the same bytes
	disks   map[string]*disks // by cluster
	decided map[string]bool   // see Decide
}

// ReadFile adds a list, a file with one media id on each line, or the list in a stopped node's data directory.
func (t *Takedowns) ReadFile(path string) error {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return t.readNode(path)
	}
	data, err := plaintext.ReadFile(path, limits.TakedownListBytes)
	if err != nil {
		return err
	}
	if plaintext.Trim(string(data)) == "" {
		return errors.New("the file is empty; the command that wrote it may have failed")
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

// Decide says whether the lists of another cluster apply. It takes the beginning of that cluster's id.
func (t *Takedowns) Decide(cluster string, apply bool) error {
	if len(cluster) < shortID || strings.ContainsAny(cluster, ",;") {
		return fmt.Errorf("give one cluster's id, or its first %d characters; repeat the flag for each cluster", shortID)
	}
	if t.decided == nil {
		t.decided = map[string]bool{}
	}
	cluster = strings.ToLower(cluster[:shortID])
	if was, ok := t.decided[cluster]; ok && was != apply {
		return errors.New("a cluster's list cannot be both applied and ignored")
	}
	t.decided[cluster] = apply
	return nil
}

// shortID is the length of a cluster's id in the names of lists and scheduled backups.
const shortID = 8

// sort divides the lists. Another restored cluster may have succeeded the source, or be a test copy with
// the same files, and no time tells which. So its list is undecided if it has a mark that the others lack.
func (t *Takedowns) sort(source backup.Header) (applied, undecided []takedown.List) {
	applied = slices.Clone(t.given)
	for _, list := range t.Found {
		switch apply, decided := t.decided[list.Cluster[:min(len(list.Cluster), shortID)]]; {
		case apply, !decided && (list.Cluster == source.Cluster || list.Era == 0):
			applied = append(applied, list)
		case !decided:
			undecided = append(undecided, list)
		}
	}
	known := marksOf(applied)
	return applied, slices.DeleteFunc(undecided, func(l takedown.List) bool { return known.Include(l.Marks) })
}

func marksOf(lists []takedown.List) takedown.Marks {
	marks := takedown.Marks{}
	for _, list := range lists {
		marks.Add(list.Marks)
	}
	return marks
}

// Check returns an error if the operator must decide about a list.
func (t *Takedowns) Check(source backup.Header) error {
	for id, apply := range t.decided {
		if apply && !slices.ContainsFunc(t.Found, func(l takedown.List) bool { return strings.HasPrefix(l.Cluster, id) }) {
			return fmt.Errorf("--apply-list: no list of cluster %s is beside the backup; give one from elsewhere with --taken-down", id)
		}
	}
	_, undecided := t.sort(source)
	if len(undecided) == 0 {
		return nil
	}
	var text strings.Builder
	slices.SortFunc(undecided, func(a, b takedown.List) int { return strings.Compare(a.Cluster, b.Cluster) })
	for _, l := range slices.CompactFunc(undecided, func(a, b takedown.List) bool { return a.Cluster == b.Cluster }) {
		fmt.Fprintf(&text, "\nCluster %s was restored at %s. Add one of:\n"+
			"  --apply-list %.8[1]s    if it has served your users: the files that it took down are not restored\n"+
			"  --ignore-list %.8[1]s   if it was a test copy, or is unrelated", l.Cluster, actor.Era(l.Era).Start().Format(time.RFC3339))
	}
	return fmt.Errorf("a list beside the backup has takedowns that the backup's cluster did not make.%s", &text)
}

func (t *Takedowns) marks(source backup.Header) takedown.Marks {
	applied, _ := t.sort(source)
	marks := marksOf(applied)
	for _, id := range t.ids {
		marks[takedown.Bytes(source.Cluster, id)] = takedown.Always // the new cluster's uploads have another hash
	}
	return marks
}

// Report says up to when the takedowns of each cluster are known.
func (t *Takedowns) Report(out io.Writer, source backup.Header) {
	known := map[string]time.Time{}
	applied, _ := t.sort(source)
	for _, list := range applied {
		if list.AsOf.After(known[list.Cluster]) {
			known[list.Cluster] = list.AsOf
		}
	}
	if _, ok := known[source.Cluster]; !ok && t.Searched && t.disks[source.Cluster] == nil {
		fmt.Fprintf(out, "Found no list of takedowns of cluster %s. If it took files down later, those files are restored, unless another list or --taken-down includes them.\n", source.Cluster)
	}
	for _, id := range slices.Sorted(maps.Keys(known)) {
		fmt.Fprintf(out, "A list has the takedowns of cluster %s up to %s.\n", id, known[id].Format(time.RFC3339))
	}
	for _, id := range slices.Sorted(maps.Keys(t.disks)) {
		t.disks[id].report(out)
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
