//go:build linux

package traffic

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// GroupOwner adds and removes the other users of a campaign through REST, one at a time,
// while they all write to the group.
type GroupOwner struct {
	// immutable
	me      history.Device
	group   string
	nodes   []*harness.REST // each attempt uses one of these nodes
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

// CastGroup puts all users into a group, to which every device sends some of its messages.
// Call it after the devices are cast.
func (d *Director) CastGroup(servers ...*harness.Server) {
	d.T.Helper()
	first := d.Phones[0]
	o := &GroupOwner{
		me: first.Me, others: first.peers, seen: &d.Seen, problem: d.problem,
		rng: rand.New(rand.NewPCG(d.RNG.Uint64(), 0)), removed: map[string]bool{},
	}
	for _, s := range servers {
		o.nodes = append(o.nodes, harness.NewREST(s.Address, first.token))
	}
	var created struct {
		Group string `json:"group"`
	}
	if err := o.nodes[0].Call(d.T.Context(), "POST", "/v1/groups", harness.JSON(map[string]any{"name": "all", "members": o.others}), &created); err != nil {
		d.T.Fatal(err)
	}
	o.group, d.Owner = created.Group, o
	for _, p := range d.Phones {
		p.peers = slices.Concat(p.peers, []string{o.group})
	}
	for _, p := range d.REST {
		p.peers = slices.Concat(p.peers, []string{o.group})
	}
}

// run changes members until it is told to settle. It finishes the change that it has begun.
func (o *GroupOwner) run(ctx context.Context) {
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
func (o *GroupOwner) attempt(ctx context.Context, method, user string) bool {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	node := o.nodes[o.rng.IntN(len(o.nodes))]
	defer node.HTTP.CloseIdleConnections()
	err := node.Call(ctx, method, "/v1/groups/"+o.group+"/members/"+user, "", nil)
	if p := (harness.Problem{}); errors.As(err, &p) && !p.Retryable {
		o.problem("%s: %s member %s: %v", o.me, method, user, err)
	}
	return err == nil
}

// pause waits for up to so many milliseconds. It returns false if the context ends.
func (o *GroupOwner) pause(ctx context.Context, most int) bool {
	timer := time.NewTimer(time.Duration(10+o.rng.IntN(most)) * time.Millisecond)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// ReportGroup logs the group's traffic. It fails the test if the group had no delivery, no receipt or no change of members.
func (d *Director) ReportGroup() {
	delivered, receipts := 0, 0
	for _, e := range d.Seen.Events() {
		switch e := e.(type) {
		case history.Delivered:
			if e.Peer == d.Owner.group {
				delivered++
			}
		case history.Receipt:
			if e.By == d.Owner.group {
				receipts++
			}
		}
	}
	changes := d.Owner.changes.Load()
	d.T.Logf("in the group: %d delivered, %d receipts, %d members added or removed", delivered, receipts, changes)
	if delivered == 0 || receipts == 0 || changes == 0 {
		d.T.Error("the group had no message, no receipt or no change of members")
	}
}

// RecordedGroupEvent converts the frame for the checker.
func RecordedGroupEvent(f *harness.GroupEventFrame, d history.Device, conn int) history.GroupEvent {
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
