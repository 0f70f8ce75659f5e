package host

import (
	"github.com/rookery-im/rookery/actors/host/internal/actorrows"
	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A quarantined user's devices cannot fetch their messages. So the user gets a reprieve, in which its messages and
// devices do not expire by age. The reprieve covers the quarantine, and as long a time after it. The host only stores
// the reprieve. The user and the branches of its groups read it with actor.ReprieveOf.

// reprieveOpen reports whether the stored reprieve says that the quarantine goes on.
func (r *faultRecord) reprieveOpen() bool {
	return r.owed.reprieve != nil && r.owed.reprieve.GetUntil() == 0
}

// updateReprieve makes the stored reprieve follow the actor's phase.
func (q *quarantine) updateReprieve(r *faultRecord) {
	cfg := &q.shard.cfg
	was, now := r.owed.reprieve, cfg.Expiry()
	if !r.kind.Reprieves || now == 0 || cfg.Level() < feature.Reprieves {
		return
	}

	switch open := r.reprieveOpen(); {
	case r.empty && was != nil:
		q.setReprieve(r, nil)
	case r.empty:
	case r.quarantined() && !open:
		left := max(was.GetUntil(), now) - now
		q.setReprieve(r, &storepb.ReprieveRow{Since: now - left})
	case !r.quarantined() && open:
		lasted := now - min(now, was.GetSince())
		q.setReprieve(r, &storepb.ReprieveRow{Until: now + min(lasted, millis.Of(limits.LongestReprieve))})
	case was.GetUntil() != 0 && was.GetUntil()+millis.Of(limits.ReprieveMemory) <= now:
		q.setReprieve(r, nil)
	}
}

// setReprieve stores or deletes a reprieve as part of the open batch.
func (q *quarantine) setReprieve(r *faultRecord, row *storepb.ReprieveRow) {
	q.willChange(r)
	if r.owed.reprieve = row; row == nil {
		q.write(mailbox.RowOf("", mailbox.Reprieve, []byte(r.id), nil))
		return
	}
	q.write(mailbox.RowOf("", mailbox.Reprieve, []byte(r.id), row))
}

// checkEmpty finds out whether an actor has no rows. A reprieve keeps its record in memory, and clients can invent any number of names.
func (q *quarantine) checkEmpty(r *faultRecord) {
	hasRows := func(own *actorrows.Rows) (bool, error) { return own.Local(r.id).Any() }
	if r.empty = false; r.kind.Reprieves {
		fetch(q.shard, hasRows, func(found bool) { r.empty = !found })
	}
}
