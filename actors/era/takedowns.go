package era

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/journal"
	"github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/takedown"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Takedowns are the uploads that must not return.
type Takedowns struct {
	Cluster string // that the rows are of
	Lineage string // of that cluster
	Marks   takedown.Marks
	// Removed, if set, is told of each file that has lost ids, and whether those were all.
	Removed func(name string, all bool) error
}

// mergeTakedowns adds the given marks to the journal, and then reads all of it. The rows may have
// been captured in the middle of a takedown.
func (c *converter) mergeTakedowns(n uint32) error {
	const id = ident.TakedownJournal
	if n != c.ShardOf(id) {
		return nil
	}
	for records := range slices.Chunk(c.Takedowns.Marks.Records(), limits.JournalPage) {
		err := c.convert(n, id, func() (actor.Output, error) {
			core, err := c.load(c.kinds, id)
			if err != nil {
				return actor.Output{}, err
			}
			return runStep(c.ctx, core, c.rowsOf(id), &nodepb.Ask{Body: &nodepb.Ask_Journal{Journal: &nodepb.JournalRequest{Entries: records}}})
		})
		if err = cmp.Or(err, c.Yield()); err != nil {
			return err
		}
	}

	given := c.Takedowns.Marks
	c.Takedowns.Marks = takedown.Marks{}
	maps.Copy(c.Takedowns.Marks, given) // they hold even if the journal fails
	return c.try(n, id, func() (actor.Output, error) {
		return actor.Output{}, journal.EachRecord(c.rowsOf(id), c.Takedowns.Marks.AddRecord)
	})
}

func (c *converter) takeDown(n uint32, file string) error {
	t := c.Takedowns
	if len(t.Marks) == 0 || !strings.HasPrefix(file, ident.FilePrefix) {
		return nil
	}
	covered := func(name, id string, row *storepb.MediaRow) bool {
		return t.Marks.Cover(t.Cluster, t.Lineage, name, id, row)
	}

	var name string
	var some, all bool
	err := c.try(n, file, func() (out actor.Output, err error) {
		out, name, all, err = media.RemoveIDs(c.ctx, file, c.rowsOf(file), covered)
		some = err == nil && len(out.Mutations) > 0
		return out, err
	})
	if err == nil && some && t.Removed != nil {
		return t.Removed(name, all)
	}
	return err
}
