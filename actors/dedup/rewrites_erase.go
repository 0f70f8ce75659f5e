package dedup

import (
	"bytes"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Remove returns the keys to delete when a message is removed for everyone. Sealing is not enough
// for that: a short original, such as a PIN that the hook has masked, can be guessed.
func (r *Rewrites) Remove(rows actor.Rows, p *storepb.RewritePeriods, author string, id []byte) (keys [][]byte, err error) {
	matches := func(row *storepb.Rewrite) bool { return bytes.Equal(row.GetSubject(), id) }
	for period := p.GetFirst(); period <= p.GetLast() && err == nil; period++ {
		prefix := slices.Concat(mailbox.U32(period), mailbox.Peer(author))
		keys = append(keys, r.dropUnsettled(prefix, matches)...)
		err = r.scan(rows, prefix, nil, func(key []byte, row *storepb.Rewrite) error {
			if matches(row) {
				keys = append(keys, key)
			}
			return nil
		})
	}
	return keys, err
}

// Discard follows the deletion of the account or the group. It returns the keys to delete now, and
// the new periods. Expire then deletes the other payloads.
func (r *Rewrites) Discard(now uint64, p *storepb.RewritePeriods) (keys [][]byte, next *storepb.RewritePeriods) {
	next = proto.CloneOf(p)
	next.Deletions, next.DeletedAt, r.deleted = p.GetDeletions()+1, now, nil
	return r.dropUnsettled(nil, hasPayload), next
}

func hasPayload(row *storepb.Rewrite) bool { return len(row.GetSealed()) > 0 }

// sweep is Expire after Discard.
func (r *Rewrites) sweep(rows actor.Rows, p *storepb.RewritePeriods) (keys [][]byte, left *storepb.RewritePeriods, err error) {
	from, n := r.deleted, 0
	r.deleted = nil
	err = r.scan(rows, nil, from, func(key []byte, row *storepb.Rewrite) error {
		if n++; n > limits.RewritesPerTick {
			r.deleted = key
			return actor.SkipRest
		}
		if hasPayload(row) && row.GetDeletions() < p.GetDeletions() {
			keys = append(keys, key)
		}
		return nil
	})
	if left = proto.CloneOf(p); r.deleted == nil {
		left.DeletedAt = 0
	}
	return keys, left, err
}

// scan visits the stored rows that no unsettled one replaces.
func (r *Rewrites) scan(rows actor.Rows, prefix, from []byte, visit func([]byte, *storepb.Rewrite) error) error {
	return rows.Scan(byte(mailbox.Rewrite), prefix, from, func(key, value []byte) error {
		if slices.ContainsFunc(r.unsettled, func(w rewrite) bool { return bytes.Equal(w.key, key) }) {
			return nil
		}
		row := &storepb.Rewrite{}
		if err := row.UnmarshalVT(value); err != nil {
			return err
		}
		return visit(slices.Clone(key), row)
	})
}

func (r *Rewrites) dropUnsettled(prefix []byte, matches func(*storepb.Rewrite) bool) (keys [][]byte) {
	for i, w := range r.unsettled {
		if bytes.HasPrefix(w.key, prefix) && matches(w.value) {
			keys, r.unsettled[i] = append(keys, w.key), rewrite{key: w.key}
		}
	}
	return keys
}
