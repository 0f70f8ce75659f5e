package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/cluster/lease"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/takedown"
)

// A node looks for new takedowns every listPoll, in case it has missed a StoreTakedowns. It writes an
// unchanged list again after listRefresh, which renews its time and replaces a lost file. A directory
// gets it after directoryRefresh, because its disk may have been exchanged.
const listPoll, listRefresh, directoryRefresh = time.Second, time.Hour, 10 * time.Second

// StoreTakedowns returns once every takedown so far is beside the scheduled backups, or TakedownError
// says why not. It does not wait for a destination that has already failed.
func (s *Service) StoreTakedowns(ctx context.Context) {
	plan := s.plan.Load()
	if plan == nil || s.TakedownError() != "" {
		return
	}
	timeout := time.After(limits.TakedownListWait)
	for done, queue := make(chan struct{}), s.listWaiters; ; {
		select {
		case queue <- done:
			queue = nil
		case <-timeout:
			s.listFailed(s.ctx, plan, fmt.Errorf("the write has taken more than %v", limits.TakedownListWait))
			return
		case <-done:
			return
		case <-ctx.Done():
			return
		case <-s.ctx.Done():
			return
		}
	}
}

// copyTakedowns keeps the list beside the scheduled backups. Every node does, because each may have
// a directory of its own.
func (s *Service) copyTakedowns(ctx context.Context, plan *Schedule) {
	list := takedown.List{Marks: takedown.Marks{}}
	var known uint64
	var due time.Time
	for {
		waiters := s.nextListWaiters(ctx)
		if ctx.Err() != nil {
			return
		}
		last, err := s.updateList(ctx, &list, known)
		if s.cfg.Lease.Shared() {
			err = lease.ErrShared // a restore would leave out the files that were taken down only on a clone
		}
		if err == nil && (last != known || s.TakedownError() != "" || !time.Now().Before(due)) {
			known, due = last, time.Time{}
			if err := SaveTakedowns(ctx, plan.Disk.forList(plan.Folder), s.cfg.Node, list); err != nil {
				s.listFailed(ctx, plan, err)
			} else {
				due = time.Now().Add(refreshAfter(plan.Folder, list))
				s.listError.Store(nil)
			}
		} else if err != nil && len(waiters) > 0 { // otherwise nothing is known to be missing
			s.listFailed(ctx, plan, err)
		}
		for _, done := range waiters {
			close(done)
		}
	}
}

// nextListWaiters waits for the next poll, or for calls of StoreTakedowns, which then share one write.
func (s *Service) nextListWaiters(ctx context.Context) (waiters []chan struct{}) {
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(listPoll):
		return nil
	case done := <-s.listWaiters:
		waiters = append(waiters, done)
	}
	for {
		select {
		case done := <-s.listWaiters:
			waiters = append(waiters, done)
		default:
			return waiters
		}
	}
}

func (s *Service) listFailed(ctx context.Context, plan *Schedule, err error) {
	if cause := brief(fmt.Errorf("%s: %w", plan.To, err)); ctx.Err() == nil && s.listError.Swap(&cause) == nil {
		s.cfg.Log.Error("cannot store the list of takedowns", "err", cause)
	}
}

// refreshAfter writes a long list less often.
func refreshAfter(folder Folder, list takedown.List) time.Duration {
	if _, ok := folder.(Directory); ok {
		return max(directoryRefresh, time.Duration(len(list.Marks))*time.Millisecond)
	}
	return listRefresh
}

// TakedownError says why the list beside the scheduled backups is out of date, or is empty.
func (s *Service) TakedownError() string {
	if cause := s.listError.Load(); cause != nil && s.plan.Load() != nil {
		return *cause
	}
	return ""
}
