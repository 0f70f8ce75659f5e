//go:build e2e

package e2e

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/e2e/history"
)

// groupOwner adds and removes the other users of a campaign through REST, one at a time,
// while they all write to the group.
type groupOwner struct {
	// immutable
	me      history.Device
	group   string
	nodes   []*rest // of which each attempt takes one
	others  []string
	seen    *history.Recorder
	problem func(format string, args ...any)

	// any goroutine
	settling, rested atomic.Bool
	changes          atomic.Int64

	// owned by run
	rng     *rand.Rand
	removed map[string]bool
}

// castGroup puts all users into a group, to which every device sends some of its messages.
// Call it after the devices are cast.
func (d *director) castGroup(servers ...*server) {
	d.t.Helper()
	first := d.phones[0]
	o := &groupOwner{
		me: first.me, others: first.peers, seen: &d.seen, problem: d.problem,
		rng: rand.New(rand.NewPCG(d.rng.Uint64(), 0)), removed: map[string]bool{},
	}
	for _, s := range servers {
		o.nodes = append(o.nodes, newRest(s.address, first.token))
	}
	var created struct {
		Group string `json:"group"`
	}
	if err := o.nodes[0].call(d.t.Context(), "POST", "/v1/groups", compact(map[string]any{"name": "all", "members": o.others}), &created); err != nil {
		d.t.Fatal(err)
	}
	o.group, d.owner = created.Group, o
	for _, p := range d.phones {
		p.peers = slices.Concat(p.peers, []string{o.group})
	}
	for _, p := range d.rest {
		p.peers = slices.Concat(p.peers, []string{o.group})
	}
}

// run changes members until it is told to settle. It finishes the change that it has begun.
func (o *groupOwner) run(ctx context.Context) {
	for !o.settling.Load() && o.pause(ctx, 400) {
		user, method := o.others[o.rng.IntN(len(o.others))], "DELETE"
		if o.removed[user] {
			method = "PUT"
		} else if o.rng.IntN(2) == 0 {
			continue // most users are members most of the time
		}
		o.seen.Add(history.ChangingMember{Device: o.me, Group: o.group})
		for !o.attempt(ctx, method, user) {
			if !o.pause(ctx, 50) {
				return
			}
		}
		o.removed[user] = !o.removed[user]
		o.seen.Add(history.ChangedMember{Device: o.me, Group: o.group, User: user, Member: !o.removed[user]})
		o.changes.Add(1)
	}
	o.rested.Store(true)
}

// attempt reports whether a node confirmed the change.
func (o *groupOwner) attempt(ctx context.Context, method, user string) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	node := o.nodes[o.rng.IntN(len(o.nodes))]
	defer node.http.CloseIdleConnections()
	err := node.call(ctx, method, "/v1/groups/"+o.group+"/members/"+user, "", nil)
	if p := (problem{}); errors.As(err, &p) && !p.Retryable {
		o.problem("%s: %s member %s: %v", o.me, method, user, err)
	}
	return err == nil
}

// pause waits for up to so many milliseconds. It returns false if the context ends.
func (o *groupOwner) pause(ctx context.Context, most int) bool {
	timer := time.NewTimer(time.Duration(10+o.rng.IntN(most)) * time.Millisecond)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// reportGroup fails a campaign in which the group proved nothing.
func (d *director) reportGroup() {
	delivered, receipts := 0, 0
	for _, e := range d.seen.Events() {
		switch e := e.(type) {
		case history.Delivered:
			if e.Peer == d.owner.group {
				delivered++
			}
		case history.Receipt:
			if e.By == d.owner.group {
				receipts++
			}
		}
	}
	changes := d.owner.changes.Load()
	d.t.Logf("in the group: %d delivered, %d receipts, %d members added or removed", delivered, receipts, changes)
	if delivered == 0 || receipts == 0 || changes == 0 {
		d.t.Error("the group had no message, no receipt or no change of members")
	}
}

// recorded converts the frame for the checker.
func (f *groupEventFrame) recorded(d history.Device, conn int) history.GroupEvent {
	e := history.GroupEvent{Device: d, Conn: conn, Seq: f.Seq, Group: f.Group, Order: f.Order, Time: f.Time, Change: history.Updated}
	switch {
	case f.Created != nil:
		e.Change = history.Added
		for _, m := range f.Created.Members {
			e.Users = append(e.Users, m.User)
		}
	case f.Added != nil:
		e.Change, e.Users = history.Added, f.Added.Users
	case f.Removed != nil:
		e.Change, e.Users = history.Removed, f.Removed.Users
	}
	return e
}
