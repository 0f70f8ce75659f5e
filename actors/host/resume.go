package host

import (
	"fmt"
	"maps"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/host/internal/patience"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// resumeList keeps, in the shard's own rows, the ids of the active actors whose kind sets
// Resumes. An id is listed in the batch that gives the actor work, and stays until the actor
// hibernates. So a new leader finds unfinished work at once, without a sweep.
type resumeList struct {
	batches *batcher
	row     *mailbox.RowMutation // for reuse
	// listed has, for each id, the last batch that holds a Notify for the actor.
	listed map[string]uint64
}

// listChange says that a batch lists an actor, or takes it off the list.
type listChange struct {
	id     string
	listed bool
}

func readResumes(rows actor.Rows) (ids []string, err error) {
	err = rows.Scan(byte(mailbox.Resume), nil, nil, func(id, _ []byte) error {
		ids = append(ids, string(id))
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the actors to resume: %w", err)
	}
	return ids, nil
}

// restore sets the list, and returns the broadcast that gives each actor in it a Resume.
func (l *resumeList) restore(ids []string) broadcast {
	l.listed = map[string]uint64{}
	for _, id := range ids {
		l.listed[id] = 0
	}
	return broadcast{to: ids, input: actor.Resume{}, wake: true}
}

// rollback restores the list as it was before the changes of lost batches.
func (l *resumeList) rollback(lost []listChange) broadcast {
	for _, change := range slices.Backward(lost) {
		if l.listed[change.id] = 0; change.listed {
			delete(l.listed, change.id)
		}
	}
	return l.restore(slices.Sorted(maps.Keys(l.listed)))
}

// add lists an actor as part of the open batch.
func (l *resumeList) add(id string, notified bool) {
	token, ok := l.listed[id]
	if !ok {
		l.write(id, []byte{})
	}
	if notified {
		token = l.batches.open.token
	}
	l.listed[id] = token
}

// remove takes an actor that hibernates off the list, unless a Notify will activate it again.
func (l *resumeList) remove(id string) {
	if token, ok := l.listed[id]; ok && token <= l.batches.settled {
		delete(l.listed, id)
		l.write(id, nil)
	}
}

func (l *resumeList) write(id string, value []byte) {
	b := l.batches.openFor(patience.Unawaited)
	b.resumes = append(b.resumes, listChange{id, value != nil})
	b.addOwn(l.row.Set("", mailbox.Resume, []byte(id), value))
}
