package era

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/actors/journal"
	"github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/takedown"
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
		ctx := c.ctx
		ctx.Rows = c.rowsOf(id)
		core, err := journal.Kind().Load(id, ctx.Rows, nil)
		if err != nil {
			return err
		}
		out := core.Step(ctx, &nodepb.Ask{Body: &nodepb.Ask_Journal{Journal: &nodepb.JournalRequest{Entries: records}}})
		if err := cmp.Or(out.Err, c.write(n, out), c.Yield()); err != nil {
			return err
		}
	}
	c.Takedowns.Marks = takedown.Marks{}
	return journal.EachRecord(c.rowsOf(id), c.Takedowns.Marks.AddRecord)
}

func (c *converter) takeDown(n uint32, file string) error {
	t := c.Takedowns
	if len(t.Marks) == 0 || !strings.HasPrefix(file, ident.FilePrefix) {
		return nil
	}
	out, name, all, err := media.RemoveIDs(c.ctx, file, c.rowsOf(file), func(name, id string, row *storepb.MediaRow) bool {
		return t.Marks.Cover(t.Cluster, t.Lineage, name, id, row)
	})
	if err == nil && len(out.Mutations) > 0 && t.Removed != nil {
		err = t.Removed(name, all)
	}
	return cmp.Or(err, c.write(n, out))
}
