package observer

import (
	"context"
	"encoding/json"
	"io"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// Connections lists or counts the connections of all nodes, or of the node that the query selects.
func (o *Observer) Connections(ctx context.Context, q observe.ConnectionQuery) (observe.Connections, error) {
	view := o.cfg.View()
	if view == nil {
		return observe.Connections{}, errNoCluster
	}
	members := slices.DeleteFunc(slices.Clone(view.Members), func(m control.Member) bool { return q.Node != 0 && m.Number != q.Node })
	if len(members) == 0 {
		return observe.Connections{}, observe.ErrNoNode
	}

	ofNode := q
	// Ask each node for extra counts, because a value with a small count on every node can still have the largest total.
	if q.By != "" {
		ofNode.Limit = max(q.Limit, limits.ConnectionCounts)
	}
	answers, failures, err := askMembers(ctx, o, members, limits.ListingMax, func(ctx context.Context, s source) (observe.Connections, error) {
		return listUnlessStalled(ctx, s, ofNode)
	})

	all := merge(q, answers)
	all.Unanswered = failures
	return all, err
}

// listUnlessStalled gives up on a node that makes no progress for limits.ObserveTimeout. A fixed timeout would be either
// too short for millions of connections on busy event loops, or needlessly long for a node that hangs.
func listUnlessStalled(ctx context.Context, s source, q observe.ConnectionQuery) (observe.Connections, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stall := time.AfterFunc(limits.ObserveTimeout, cancel)
	defer stall.Stop()

	return s.Connections(ctx, q, func() { stall.Reset(limits.ObserveTimeout) })
}

func merge(q observe.ConnectionQuery, answers []answer[observe.Connections]) observe.Connections {
	t, undercount := newTally(q), 0
	for _, a := range answers {
		t.total += a.value.Total
		for _, c := range a.value.Connections {
			c.Node = a.node
			t.rows.add(c)
		}
		for _, c := range a.value.Counts {
			t.byText[c.Value] += c.Connections
		}
		if q.By == observe.ByNode {
			t.byText[strconv.Itoa(int(a.node))] = a.value.Total
		}
		undercount += a.value.Undercount
	}

	all, _ := t.result()
	if len(answers) > 1 {
		all.Undercount = undercount
	}
	return all
}

// listingPart is one line of a node's response to a listing. The last line has the result, and the others report progress.
type listingPart struct {
	Result *observe.Connections `json:"result,omitempty"`
}

func (r remote) Connections(ctx context.Context, q observe.ConnectionQuery, progress func()) (observe.Connections, error) {
	body, err := r.call(ctx, r.node, "/actors/connections?"+q.Encode())
	if err != nil {
		return observe.Connections{}, err
	}
	defer body.Close()

	for parts := json.NewDecoder(body); ; progress() {
		var part listingPart
		if err := parts.Decode(&part); err != nil {
			return observe.Connections{}, err
		}
		if part.Result != nil {
			_, _ = io.Copy(io.Discard, body) // the tunnel is reused only after the end of the response
			return *part.Result, nil
		}
	}
}

// Connections answers the query for this node. The event loops only copy their connection records. Filtering, sorting and
// counting happen outside the loops.
func (l local) Connections(ctx context.Context, q observe.ConnectionQuery, progress func()) (observe.Connections, error) {
	select {
	case l.inspections <- struct{}{}:
		defer func() { <-l.inspections }()
	case <-ctx.Done():
		return observe.Connections{}, ctx.Err()
	}

	var mu sync.Mutex // the event loops are visited concurrently
	t, reported := newTally(q), time.Now()
	visit := func(batch []observe.Connection) {
		mu.Lock()
		defer mu.Unlock()
		t.add(batch)
		if time.Since(reported) >= limits.ListingProgress {
			reported = time.Now()
			progress()
		}
	}
	if err := l.walk(ctx, q.Closed, visit); err != nil {
		return observe.Connections{}, err
	}
	result, largestOmitted := t.result()
	result.Undercount = largestOmitted
	return result, nil
}

// tally collects the answer to a query.
type tally struct {
	query     observe.ConnectionQuery
	total     int
	rows      ranking[observe.Connection]
	byText    map[string]int
	byAddress map[[16]byte]int32 // pointer-free, so that the garbage collector need not scan a million entries
}

func newTally(q observe.ConnectionQuery) *tally {
	return &tally{
		query: q, rows: ranking[observe.Connection]{limit: q.Limit, compare: observe.CompareConnections},
		byText: map[string]int{}, byAddress: map[[16]byte]int32{},
	}
}

func (t *tally) add(batch []observe.Connection) {
	for i := range batch {
		c := &batch[i]
		if !t.query.Matches(c) {
			continue
		}
		t.total++
		switch by := t.query.By; {
		case by == "":
			t.rows.add(*c)
		case by == observe.ByClient:
			t.byText[c.Client]++
		case by == observe.ByAddress && c.Address.IsValid():
			t.byAddress[c.Address.As16()]++
		case by == observe.ByAddress:
			t.byText[""]++
		}
	}
}

// result returns the response, and the largest of the counts that were omitted because of the query's limit.
func (t *tally) result() (_ observe.Connections, largestOmitted int) {
	if t.query.By == "" {
		return observe.Connections{Total: t.total, Connections: t.rows.first()}, 0
	}

	largest := ranking[observe.Count]{limit: t.query.Limit + 1, compare: observe.CompareCounts}
	for value, n := range t.byText {
		largest.add(observe.Count{Value: value, Connections: n})
	}
	for address, n := range t.byAddress {
		largest.add(observe.Count{Value: netip.AddrFrom16(address).Unmap().String(), Connections: int(n)})
	}
	counts := largest.first()
	if len(counts) > t.query.Limit {
		counts, largestOmitted = counts[:t.query.Limit], counts[t.query.Limit].Connections
	}
	return observe.Connections{Total: t.total, Counts: counts}, largestOmitted
}

// ranking finds the items that sort first. It returns at most `limit` items, and stores at most twice that many.
type ranking[T any] struct {
	limit   int
	compare func(a, b T) int
	items   []T
	full    bool // the first limit elements of items are sorted
}

func (r *ranking[T]) add(item T) {
	if r.full && r.compare(item, r.items[r.limit-1]) >= 0 {
		return
	}
	if r.items = append(r.items, item); len(r.items) == 2*r.limit {
		r.items, r.full = r.first(), true
	}
}

// first returns the top items. The result is never nil, because JSON would omit a nil slice.
func (r *ranking[T]) first() []T {
	if r.items == nil {
		return []T{}
	}
	slices.SortFunc(r.items, r.compare)
	return r.items[:min(r.limit, len(r.items))]
}
