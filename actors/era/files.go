package era

import (
	"cmp"
	"strings"

	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

func (c *converter) eraseHolds(n uint32, id string) error {
	if c.media.Of(id) == nil {
		return nil
	}
	return Erase(c.Store, mailbox.Space{Shard: n}.Key(id, media.Rebuilt))
}

func (c *converter) convertFile(n uint32, id string) error {
	if !strings.HasPrefix(id, ident.FilePrefix) {
		return nil
	}
	out, err := media.BeginEra(c.ctx, id, c.rowsOf(id))
	return cmp.Or(err, c.write(n, out))
}

// holdFiles sends the holds of a user's or a group's history. A file's shard may have been captured
// before a hold arrived, and the history's shard after it left.
func (c *converter) holdFiles(n uint32, id string) error {
	if strings.Contains(id, ":") {
		return nil
	}
	out, err := history.AllHolds(c.ctx, id, c.rowsOf(id))
	return cmp.Or(err, c.write(n, out))
}
