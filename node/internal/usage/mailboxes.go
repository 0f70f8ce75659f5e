package usage

import (
	"context"
	"errors"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// findMailboxes returns the largest mailboxes, and an error if it could not count every mailbox. A large store
// cannot be read within the time limit, so the search begins with the candidates that look largest in the tables.
func findMailboxes(ctx context.Context, shards map[uint32]Scan, candidates []observe.Mailbox) ([]observe.Mailbox, error) {
	largest := ranking{most: limits.UsageMailboxes}
	var errs []error
	for _, c := range candidates {
		if scan := shards[c.Shard]; scan != nil {
			errs = append(errs, countEntries(ctx, scan, c.User, &largest))
		}
	}
	for _, scan := range shards {
		errs = append(errs, countEntries(ctx, scan, "", &largest))
	}
	return largest.list(), errors.Join(errs...)
}

// countEntries counts and ranks one user's mailbox, or all mailboxes of the shard if user is empty. It reads in short
// steps, because the workers that run the scan also serve the actors' reads.
func countEntries(ctx context.Context, scan Scan, user string, largest *ranking) error {
	defer largest.finishMailbox()
	actor, rest := user, []byte{byte(mailbox.Entry)}
	for more := true; more; {
		var entries []observe.Mailbox
		var rows, bytes int
		more = false
		err := scan(ctx, actor, rest, func(key, value []byte) bool {
			space, owner, row, suffix, err := mailbox.Split(key)
			if isPastMailbox := user != "" && (owner != user || row != mailbox.Entry); err != nil || isPastMailbox {
				return false
			}
			if rows >= limits.UsageStepRows || bytes >= limits.UsageStepBytes {
				actor, rest, more = owner, slices.Concat([]byte{byte(row)}, suffix), true
				return false
			}

			size := len(key) + len(value)
			if rows, bytes = rows+1, bytes+size; kindOfRow(owner, row) == mailboxes {
				entries = append(entries, observe.Mailbox{User: owner, Shard: space.Shard, Bytes: int64(size)})
			}
			return true
		})
		if err != nil {
			return err
		}
		for _, e := range entries {
			largest.add(e.Shard, e.User, e.Bytes)
		}
	}
	return nil
}

// ranking keeps the largest mailboxes. It must receive the entries grouped by mailbox.
type ranking struct {
	most    int
	kept    []observe.Mailbox
	current observe.Mailbox
}

func (r *ranking) add(shard uint32, user string, bytes int64) {
	if user != r.current.User {
		r.finishMailbox()
		r.current.User, r.current.Shard = user, shard
	}
	r.current.Entries++
	r.current.Bytes += bytes
}

func (r *ranking) finishMailbox() {
	if r.current.Entries > 0 {
		r.kept = append(r.kept, r.current)
	}
	if r.current = (observe.Mailbox{}); len(r.kept) > 2*r.most {
		r.kept = observe.LargestMailboxes(r.kept, r.most)
	}
}

func (r *ranking) list() []observe.Mailbox {
	r.finishMailbox()
	return observe.LargestMailboxes(r.kept, r.most)
}
