package user

import (
	"slices"
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// When an account is deleted, the same step removes the account from its current groups. Two sets of groups can be too
// large for one step, so the account leaves them in earlier steps: the current groups of a bot that is in many groups,
// and the account's former groups. Former groups are included because the account may still have read access to a group
// that was closed.

// Before an account is deleted, it leaves its groups in batches, one batch per step. The batch size is leaveAtOnce.
// The account pauses between steps so that the outbox can drain.
const (
	leaveAtOnce = 256
	leavePause  = 200 * time.Millisecond
)

// departure is an account deletion that waits until the account has left enough groups. If a
// leader change loses this state, the request gets no response, and the caller retries.
type departure struct {
	ask    *nodepb.Ask
	nextAt uint64

	groups, former []string // groups that the account has yet to leave
	formerAfter    string   // where the next page of former groups begins
	formerListed   bool     // the last page of former groups has been read
}

// depart removes the account from one batch of groups, and reports whether the remaining groups fit into one step. If
// they do not, the deletion continues after a pause. If the caller retries, its new request replaces the earlier one,
// and the deletion continues where it stopped.
func (f memberships) depart(ask *nodepb.Ask) bool {
	u := f.u
	if u.departure == nil {
		u.departure = &departure{}
	}
	d := u.departure
	d.ask, d.nextAt = ask, u.ctx.Now+millis(leavePause)

	if u.inManyGroups() {
		f.leaveListed(d)
		return false
	}
	f.leaveFormer(d)
	return d.formerListed && len(d.former) == 0
}

func (f memberships) leaveListed(d *departure) {
	if len(d.groups) == 0 {
		d.groups = f.rows.Keys()
	}
	n := min(len(d.groups), leaveAtOnce)
	for _, id := range d.groups[:n] {
		f.delete(id)
	}
	d.groups = d.groups[n:]
}

func (f memberships) leaveFormer(d *departure) {
	if len(d.former) == 0 {
		d.former, d.formerAfter = relationsOf(f.u).everJoined(d.formerAfter)
		slices.Sort(d.former)
		d.former = slices.DeleteFunc(slices.Compact(d.former), f.has)
		d.formerListed = d.formerAfter == ""
	}
	n := min(len(d.former), leaveAtOnce)
	for _, id := range d.former[:n] {
		f.leave(id, f.u.account.GetCreated())
	}
	d.former = d.former[n:]
}

func (f memberships) departureDeadline() uint64 {
	if f.u.departure == nil {
		return 0
	}
	return f.u.departure.nextAt
}

func (f memberships) continueDeparture(uint64) {
	if u := f.u; u.departure != nil && !u.ctx.OutboxFull {
		u.summary.open()
		accountsOf(u).delete(u.departure.ask)
	}
}
