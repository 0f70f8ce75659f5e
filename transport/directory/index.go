package directory

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const (
	indexPage  = 256 // accounts that report their names at a time
	indexRetry = 250 * time.Millisecond
)

// Index starts the pass that reserves the names of older accounts, unless it is complete.
// It does not wait.
func (d *Directory) Index() {
	select {
	case d.wanted <- struct{}{}:
	default:
	}
}

// await returns once the pass is complete. It leaves the caller time for its own request.
func (d *Directory) await(ctx context.Context) *nodepb.Fault {
	select {
	case <-d.indexed:
		return nil
	default:
		d.Index()
	}
	ctx, cancel := context.WithTimeout(ctx, limits.AnswerTimeout*3/5)
	defer cancel()
	select {
	case <-d.indexed:
		return nil
	case <-ctx.Done():
		return fault.New(fault.Unavailable, "", "the index of user names is not ready: it is being built, or a shard has no leader; try again")
	}
}

// Run makes each pass over the accounts once it is wanted. It returns when they are complete or ctx ends.
func (d *Directory) Run(ctx context.Context) {
	var claims sync.WaitGroup
	defer claims.Wait()
	claims.Go(func() { d.runClaims(ctx) })
	select {
	case <-d.wanted:
	case <-ctx.Done():
		return
	}
	for after := ""; ; {
		f := d.index(ctx, &after)
		if f == nil {
			close(d.indexed)
			return
		}
		d.cfg.Log.Debug("cannot index user names yet", "err", f.GetMessage())
		select {
		case <-time.After(retryDelay(f)):
		case <-ctx.Done():
			return
		}
	}
}

func retryDelay(f *nodepb.Fault) time.Duration {
	return max(indexRetry, time.Duration(f.GetRetryAfterMs())*time.Millisecond)
}

// index continues the pass behind the account after, which it moves on.
func (d *Directory) index(ctx context.Context, after *string) *nodepb.Fault {
	record := func(complete bool) (bool, *nodepb.Fault) {
		answer, f := d.ask(ctx, &nodepb.Ask{User: ident.DirectoryPrefix, Body: &nodepb.Ask_NameIndex{NameIndex: &nodepb.NameIndex{Complete: complete}}})
		return answer.GetNameIndex().GetComplete(), f
	}
	for {
		if complete, f := record(false); complete || f != nil { // another node may have finished
			return f
		}
		users, end, f := d.List(ctx, *after, indexPage)
		if f == nil {
			f = d.askEach(ctx, users, nameReport)
		}
		switch {
		case f != nil:
			return f
		case end:
			_, f = record(true)
			return f
		}
		*after = users[len(users)-1].GetUser()
	}
}

// nameReport makes an account reserve its spelling. A lower-case id needs no reservation.
func nameReport(u *nodepb.UserSummary) *nodepb.Ask {
	if u.GetUser() == ident.FoldUser(u.GetUser()) {
		return nil
	}
	return &nodepb.Ask{User: u.GetUser(), Body: &nodepb.Ask_ReportName{ReportName: &nodepb.ReportName{}}}
}

// askEach sends the accounts their requests side by side. It skips those whose request is nil.
// It returns the fault of a quarantined account only if there is no other.
func (d *Directory) askEach(ctx context.Context, users []*nodepb.UserSummary, request func(*nodepb.UserSummary) *nodepb.Ask) *nodepb.Fault {
	var asks sync.WaitGroup
	var first, quarantined atomic.Pointer[nodepb.Fault]
	for _, u := range users {
		if q := request(u); q != nil {
			asks.Go(func() {
				if _, f := d.ask(ctx, q); fault.IsQuarantined(f) {
					quarantined.Store(f)
				} else {
					first.CompareAndSwap(nil, f)
				}
			})
		}
	}
	asks.Wait()
	return cmp.Or(first.Load(), quarantined.Load())
}
