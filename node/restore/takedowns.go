package restore

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/takedown"
)

// Takedowns are what a restore leaves out, besides what the backup itself lists.
type Takedowns struct {
	Lists []takedown.List
	ids   []string // each stands for all ids of the same bytes
}

// ReadFile adds a list, or a file with one media id on each line.
func (t *Takedowns) ReadFile(path string) error {
	data, err := plaintext.ReadFile(path, limits.TakedownListBytes)
	if err != nil {
		return err
	}
	if bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		list, err := takedown.Decode(data)
		if err == nil {
			t.Lists = append(t.Lists, list)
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

func (t *Takedowns) marks(cluster string) takedown.Marks {
	marks := takedown.Marks{}
	for _, list := range t.Lists {
		marks.Add(list.Marks)
	}
	for _, id := range t.ids {
		marks[takedown.Bytes(cluster, id)] = takedown.Always // the new cluster's uploads have another hash
	}
	return marks
}

// Report says up to when the takedowns of a cluster are known. Another may be restored from it.
func (t *Takedowns) Report(out io.Writer, cluster string) {
	known := map[string]time.Time{}
	for _, list := range t.Lists {
		if list.AsOf.After(known[list.Cluster]) {
			known[list.Cluster] = list.AsOf
		}
	}
	if known[cluster].IsZero() {
		fmt.Fprintf(out, "Found no list of takedowns of cluster %s. If it took files down later, they come back, unless --taken-down names them.\n", cluster)
	}
	for _, id := range slices.Sorted(maps.Keys(known)) {
		fmt.Fprintf(out, "A list has the takedowns of cluster %s up to %s.\n", id, known[id].Format(time.RFC3339))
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
