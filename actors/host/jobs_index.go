package host

import (
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// When a message is removed, its webhook events must be found, and a queue can hold millions of events while the
// receiver is down. So an event that is added to a long queue gets an index row. A queue is short if it holds less than
// one window (windowJobs and windowSize). An event that is added to a short queue needs no index row, because the event
// stays within the first window, which a removal always scans.

// index adds the index row of the queue's newest job to batch b, if the job needs one.
func (q *jobQueue) index(b *batch, j *storepb.Job) {
	holdsEvents := q.id == job.Webhooks || q.id == job.Failed
	isShort := q.jobs < q.windowJobs && q.size < q.windowSize
	if !holdsEvents || isShort || q.cfg.Level() < feature.EventIndex {
		j.Subject, q.indexed = nil, 0
		return
	}

	var e storepb.WebhookEvent
	_ = e.UnmarshalVT(j.GetBody()) // a damaged event can be ignored, because no removal can match it
	j.Subject = dedup.RemovedAs(e.GetMessage())
	q.indexed++
	q.writeIndex(b, q.last, j.GetSubject(), []byte{})
}

// writeIndex adds a mutation to batch b that writes a job's index row, or deletes the row if value is nil. A job
// without a subject has no index row.
func (q *jobQueue) writeIndex(b *batch, number uint64, subject, value []byte) {
	if len(subject) == 0 {
		return
	}
	key := append([]byte{byte(mailbox.JobIndex)}, mailbox.JobIndexPrefix(byte(q.id), subject)...)
	b.addOwn(&storepb.Mutation{Op: &storepb.Mutation_Row{Row: &storepb.Row{Key: append(key, mailbox.U64(number)...), Value: value}}})
}
