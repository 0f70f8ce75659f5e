package host

import (
	"cmp"

	"github.com/rookery-im/rookery/persistence/mailbox"
)

// NextActor implements actor.ShardRows.
func (r *actorRows) NextActor(after string) (id string, err error) {
	space := r.space
	var malformed error
	err = r.scan(space.Prefix(), append(space.User(after), 0xff), func(key, _ []byte) bool {
		_, id, _, _, malformed = mailbox.Split(key)
		return false
	})
	return id, cmp.Or(err, malformed)
}
