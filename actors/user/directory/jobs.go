package directory

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// failedJobs lists, retries or drops one page of the queue job.Failed. own are the shard's own rows.
func failedJobs(own actor.Rows, ask *nodepb.Ask) actor.Output {
	var out actor.Output
	m, list, prefix := ask.GetFailedJobs(), &nodepb.FailedJobList{}, []byte{byte(job.Failed)}
	jobs, size := 0, 0
	from := slices.Concat(prefix, mailbox.U64(m.GetAfter()+1))
	err := own.Scan(byte(mailbox.Job), prefix, from, func(suffix, value []byte) error {
		j := &storepb.Job{}
		if err := j.UnmarshalVT(value); err != nil {
			return err
		}
		list.Next = binary.BigEndian.Uint64(suffix[len(prefix):])
		if len(m.GetIds()) == 0 || slices.Contains(m.GetIds(), j.GetId()) {
			list.Jobs = append(list.Jobs, j)
			if m.GetAction() != nodepb.FailedJobs_ACTION_UNSPECIFIED {
				retry := m.GetAction() == nodepb.FailedJobs_ACTION_RETRY
				out.Effects = append(out.Effects, actor.TakeFailed{Number: list.GetNext(), Job: j, Retry: retry})
			}
		}
		if jobs, size = jobs+1, size+len(value); jobs == limits.JobsPerTick || size >= limits.FailedWindowSize {
			return actor.SkipRest
		}
		return nil
	})
	if err != nil {
		return actor.Output{Err: err}
	}
	out.Effects = append(out.Effects, jobsAnswer(ask, list))
	return out
}

// drops reports whether an event is about the removed message.
func drops(m *nodepb.DropEvents, e *storepb.WebhookEvent) bool {
	message := e.GetMessage()
	switch {
	case m.GetPurge() != nil:
		return dedup.Purged(m.GetPurge(), message) != nil
	case cmp.Or(e.GetGroup(), e.GetUser()) != m.GetTo():
		return false
	case m.GetAuthor() != "" && message.GetFrom() != m.GetAuthor():
		return false
	case message.GetOlderChange() && m.GetOlder().Contains(message.GetOrder()):
		return true // see actors/user/removal_older.go
	case dedup.IsReaction(message):
		return bytes.Equal(message.GetId(), m.GetId())
	}
	return bytes.Equal(dedup.Subject(message), m.GetId())
}

// jobToDrop decodes a stored job if its event is about the removed message, or returns nil.
func jobToDrop(m *nodepb.DropEvents, value []byte) *storepb.Job {
	sought := m.GetId()
	if m.GetPurge() != nil {
		sought = []byte(m.GetPurge().GetAuthor())
	}
	if m.GetOlder() == nil && !bytes.Contains(value, sought) {
		return nil // most jobs need no decoding
	}
	j, e := &storepb.Job{}, &storepb.WebhookEvent{}
	if j.UnmarshalVT(value) != nil || e.UnmarshalVT(j.GetBody()) != nil || !drops(m, e) {
		return nil
	}
	return j
}

// dropEvents deletes the webhook events of a removed message from one page of a queue.
func dropEvents(own actor.Rows, ask *nodepb.Ask) actor.Output {
	var out actor.Output
	m, list, size := ask.GetDropEvents(), &nodepb.FailedJobList{}, 0
	prefix := []byte{byte(m.GetQueue())}
	queue, err := table.ReadStored[storepb.JobQueueRow](own, mailbox.JobQueue, prefix)
	if err == nil && queue.GetJobs() > 0 {
		from := slices.Concat(prefix, mailbox.U64(max(m.GetAfter(), queue.GetDeleted())+1))
		err = own.Scan(byte(mailbox.Job), prefix, from, func(suffix, value []byte) error {
			number := binary.BigEndian.Uint64(suffix[len(prefix):])
			if j := jobToDrop(m, value); j != nil {
				out.Effects = append(out.Effects, actor.DropJob{Queue: job.Queue(m.GetQueue()), Number: number, Job: j})
			}
			if size += len(value); size >= limits.PageBytes {
				list.Next = number
				return actor.SkipRest
			}
			return nil
		})
	}
	if err != nil {
		return actor.Output{Err: err}
	}
	out.Effects = append(out.Effects, jobsAnswer(ask, list))
	return out
}

func jobsAnswer(ask *nodepb.Ask, list *nodepb.FailedJobList) actor.Effect {
	body := &nodepb.Answer_FailedJobs{FailedJobs: list}
	return actor.ToConn{Msg: &nodepb.Answer{Request: ask.GetRequest(), Body: body}}
}
