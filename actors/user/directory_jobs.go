package user

import (
	"encoding/binary"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/job"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// failedJobs lists, retries or drops one page of the queue job.Failed. own are the shard's own rows.
func failedJobs(own actor.Rows, ask *nodepb.Ask) actor.Output {
	var st step
	m, list, prefix := ask.GetFailedJobs(), &nodepb.FailedJobList{}, []byte{byte(job.Failed)}
	jobs, size := 0, 0
	err := own.Scan(byte(mailbox.Job), prefix, slices.Concat(prefix, mailbox.U64(m.GetAfter()+1)), func(suffix, value []byte) error {
		j := &storepb.Job{}
		if err := j.UnmarshalVT(value); err != nil {
			return err
		}
		list.Next = binary.BigEndian.Uint64(suffix[len(prefix):])
		if len(m.GetIds()) == 0 || slices.Contains(m.GetIds(), j.GetId()) {
			list.Jobs = append(list.Jobs, j)
			if m.GetAction() != nodepb.FailedJobs_ACTION_UNSPECIFIED {
				st.effect(actor.TakeFailed{Number: list.GetNext(), Job: j, Retry: m.GetAction() == nodepb.FailedJobs_ACTION_RETRY})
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
	st.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_FailedJobs{FailedJobs: list}})
	return st.out
}
