package host

import (
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// resumeList keeps, in the shard's own rows, the ids of the active actors whose kind sets
// Resumes. An id is listed in the batch that gives the actor work, and stays until the actor
// hibernates. So a new leader finds unfinished work at once, without a sweep.
type resumeList struct {
	shard *Shard
	// listed has, for each id, the last batch that holds a Notify for the actor.
	listed map[string]uint64
}

// restore reads the list, and gives each actor in it a Resume.
func (l *resumeList) restore() error {
	l.listed = map[string]uint64{}
	var ids []string
	err := l.shard.rowsOf("").Scan(byte(mailbox.Resume), nil, nil, func(id, _ []byte) error {
		ids = append(ids, string(id))
		l.listed[string(id)] = 0
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the actors to resume: %w", err)
	}
	l.shard.broadcasts.add(broadcast{to: ids, input: actor.Resume{}, wake: true})
	return nil
}

// add lists an actor as part of the open batch.
func (l *resumeList) add(id string, notified bool) {
	token, ok := l.listed[id]
	if !ok {
		l.write(id, []byte{})
	}
	if notified {
		token = l.shard.batches.open.token
	}
	l.listed[id] = token
}

// remove takes an actor that hibernates off the list, unless a Notify will activate it again.
func (l *resumeList) remove(id string) {
	if token, ok := l.listed[id]; ok && token <= l.shard.batches.settled {
		delete(l.listed, id)
		l.write(id, nil)
	}
}

func (l *resumeList) write(id string, value []byte) {
	row := &storepb.Row{Key: append([]byte{byte(mailbox.Resume)}, id...), Value: value}
	l.shard.relay.addOwn(l.shard.batches.ride(), &storepb.Mutation{Op: &storepb.Mutation_Row{Row: row}})
}
