package era

import (
	"strings"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (c *converter) eraseHolds(n uint32, id string) error {
	if !strings.HasPrefix(id, ident.FilePrefix) && !strings.HasPrefix(id, ident.UploadsPrefix) {
		return nil
	}
	return Erase(c.Store, mailbox.Space{Shard: n}.Key(id, media.Rebuilt))
}

func (c *converter) convertFile(n uint32, id string) error {
	if !strings.HasPrefix(id, ident.FilePrefix) {
		return nil
	}
	return c.convert(n, id, func() (actor.Output, error) { return media.BeginEra(c.ctx, id, c.rowsOf(id)) })
}

// kindsFor returns the kinds that take a step. The holds that a restore builds again must renew nothing, but the renewal
// for a waiting message must. The running node would expire the file before it took that renewal. Its time to live
// is unknown here, so the file gets the default, which also covers the longest reprieve.
func (c *converter) kindsFor(step *storepb.Step) actor.Kinds {
	if hold := step.GetMedia().GetHold(); hold != nil && hold.GetPosition() == 0 {
		return media.Kinds(media.Settings{TimeToLive: limits.TimeToLive})
	}
	return c.kinds
}

// holdFiles sends the holds of a user's or a group's history. A file's shard may have been captured
// before a hold arrived, and the history's shard after it left. A skipped actor's files must stay too.
func (c *converter) holdFiles(n uint32, id string) error {
	if strings.Contains(id, ":") {
		return nil
	}
	return c.try(n, id, func() (actor.Output, error) { return history.AllHolds(c.ctx, id, c.rowsOf(id)) })
}

// holdParkedFiles sends the holds of the copies that stay parked.
func (c *converter) holdParkedFiles(n uint32) error {
	err := c.eachStep(n, mailbox.Parked, func(_ []byte, step *storepb.Step) error {
		return c.try(n, step.GetTo(), func() (actor.Output, error) {
			return actor.Output{Effects: history.ParkedHolds(step.GetTo(), step)}, nil
		})
	})
	if err != nil {
		return err
	}
	return c.deliver(n)
}
