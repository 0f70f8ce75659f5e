package directory

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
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
	}
	return bytes.Equal(dedup.RemovedAs(message), m.GetId())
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
	p := dropPage{own: own, m: ask.GetDropEvents()}
	if err := p.read(); err != nil {
		return actor.Output{Err: err}
	}
	return actor.Output{Effects: append(p.effects, jobsAnswer(ask, &nodepb.FailedJobList{Next: p.next}))}
}

// dropPage is one page of a search for events to drop.
type dropPage struct {
	own actor.Rows
	m   *nodepb.DropEvents

	effects []actor.Effect
	size    int
	next    uint64 // the number of the last job read; set when the page is full
}

// read scans the jobs that have no index row, and looks up the other jobs in the index.
func (p *dropPage) read() error {
	queue, err := table.ReadStored[storepb.JobQueueRow](p.own, mailbox.JobQueue, p.queue())
	if err != nil || queue.GetJobs() == 0 {
		return err
	}
	after, unindexed := max(p.m.GetAfter(), queue.GetDeleted()), queue.GetLast()-queue.GetIndexed()
	if namesOneMessage := p.m.GetPurge() == nil && p.m.GetOlder() == nil; !namesOneMessage || queue.GetIndexed() == 0 {
		return p.scan(after, math.MaxUint64)
	}

	if err := p.scan(after, unindexed); err != nil || p.next != 0 {
		return err
	}
	return p.lookUp(max(after, unindexed))
}

func (p *dropPage) queue() []byte { return []byte{byte(p.m.GetQueue())} }

// scan visits the jobs in (after, upTo].
func (p *dropPage) scan(after, upTo uint64) error {
	prefix := p.queue()
	return p.own.Scan(byte(mailbox.Job), prefix, slices.Concat(prefix, mailbox.U64(after+1)), func(suffix, value []byte) error {
		number := binary.BigEndian.Uint64(suffix[len(prefix):])
		if number > upTo {
			return actor.SkipRest
		}
		if p.visit(number, value); p.next != 0 {
			return actor.SkipRest
		}
		return nil
	})
}

// lookUp visits the message's indexed jobs whose numbers are greater than after.
func (p *dropPage) lookUp(after uint64) error {
	var numbers []uint64
	prefix := mailbox.JobIndexPrefix(byte(p.m.GetQueue()), p.m.GetId())
	err := p.own.Scan(byte(mailbox.JobIndex), prefix, slices.Concat(prefix, mailbox.U64(after+1)), func(suffix, _ []byte) error {
		if numbers = append(numbers, binary.BigEndian.Uint64(suffix[len(prefix):])); len(numbers) == limits.JobsPerTick {
			return actor.SkipRest
		}
		return nil
	})
	if err != nil {
		return err
	}

	for _, number := range numbers {
		value, _, err := p.own.Get(byte(mailbox.Job), slices.Concat(p.queue(), mailbox.U64(number)))
		if err != nil {
			return err
		}
		if p.visit(number, value); p.next != 0 {
			return nil
		}
	}
	if len(numbers) == limits.JobsPerTick {
		p.next = numbers[len(numbers)-1]
	}
	return nil
}

func (p *dropPage) visit(number uint64, value []byte) {
	if j := jobToDrop(p.m, value); j != nil {
		p.effects = append(p.effects, actor.DropJob{Queue: job.Queue(p.m.GetQueue()), Number: number, Job: j})
	}
	if p.size += len(value); p.size >= limits.PageBytes {
		p.next = number
	}
}

func jobsAnswer(ask *nodepb.Ask, list *nodepb.FailedJobList) actor.Effect {
	body := &nodepb.Answer_FailedJobs{FailedJobs: list}
	return actor.ToConn{Msg: &nodepb.Answer{Request: ask.GetRequest(), Body: body}}
}
