package observer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

func giveConnections(o *Observer, open, closes []observe.Connection) {
	o.local.walk = func(_ context.Context, closed bool, visit func([]observe.Connection)) error {
		visit(map[bool][]observe.Connection{false: open, true: closes}[closed])
		return nil
	}
}

func ask(t *testing.T, o *Observer, query string) (observe.Connections, error) {
	t.Helper()
	q, err := observe.ParseConnectionQuery(query)
	if err != nil {
		t.Fatal(err)
	}
	return o.Connections(t.Context(), q)
}

// Filters, order, limit and counts apply to the whole cluster. Nodes that hang or are too old are reported.
func TestConnectionsOfAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := newCluster(nil, nil)
		call := one.cfg.Call
		one.cfg.Call = func(ctx context.Context, node, path string) (io.ReadCloser, error) {
			if node == "down" {
				return nil, fmt.Errorf("404 Not Found: %w", fs.ErrNotExist)
			}
			return call(ctx, node, path)
		}
		office, home := netip.MustParseAddr("203.0.113.7"), netip.MustParseAddr("2001:db8::1")
		giveConnections(one,
			[]observe.Connection{{User: "al", Address: office, Client: "a/1", AgeSeconds: 3}, {User: "+49", Address: home, AgeSeconds: 2}, {User: "cy", AgeSeconds: 1}},
			[]observe.Connection{{User: "old", ClosedAt: time.Now()}})
		giveConnections(two,
			[]observe.Connection{{User: "di", Address: office, Client: "a/1", AgeSeconds: 9, UnsentBytes: 5}},
			[]observe.Connection{{User: "new", ClosedAt: time.Now().Add(time.Second)}})

		const missing = "[{3 its version is too old for this request} {4 the request timed out}]"
		for query, want := range map[string]string{
			"":                           "4 [di@2 cy@1 +49@1 al@1] [] " + missing,
			"limit=1":                    "4 [di@2] [] " + missing,
			"user=+49":                   "1 [+49@1] [] " + missing,
			"address=::ffff:203.0.113.7": "2 [di@2 al@1] [] " + missing,
			"node=2":                     "1 [di@2] [] []",
			"closed=true":                "2 [new@2 old@1] [] " + missing,
			"by=address":                 "4 [] [{203.0.113.7 2} { 1} {2001:db8::1 1}] " + missing,
			"by=client&user=di":          "1 [] [{a/1 1}] " + missing,
			"by=node":                    "4 [] [{1 3} {2 1}] " + missing,
		} {
			found, err := ask(t, one, query)
			var users []string
			for _, c := range found.Connections {
				users = append(users, fmt.Sprintf("%s@%d", c.User, c.Node))
			}
			if got := fmt.Sprint(found.Total, users, found.Counts, found.Unanswered); err != nil || got != want {
				t.Errorf("%q: %s, %v; want %s", query, got, err, want)
			}
		}
		if _, err := ask(t, one, "node=9"); !errors.Is(err, observe.ErrNoNode) {
			t.Errorf("an unknown node: %v", err)
		}
	})
}

// The address with the most connections in the cluster need not have the most on any single node. The response
// indicates whether any node has truncated its list of counts.
func TestCountsAreSummedBeforeTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := newCluster(nil, nil)
		for n, o := range []*Observer{one, two} {
			var open []observe.Connection
			add := func(times int, address [4]byte) {
				open = append(open, slices.Repeat([]observe.Connection{{Address: netip.AddrFrom4(address)}}, times)...)
			}
			for i := range 3 * limits.ConnectionCounts {
				add(1, [4]byte{10, byte(n), byte(i >> 8), byte(i)})
			}
			add(5, [4]byte{192, 0, 2, byte(n)})
			add(3, [4]byte{203, 0, 113, 7})
			giveConnections(o, open, nil)
		}

		found, err := ask(t, one, "by=address&limit=1")
		if err != nil || fmt.Sprint(found.Counts, found.Undercount) != "[{203.0.113.7 6}] 2" {
			t.Errorf("%+v, %v", found, err)
		}
	})
}

// Listing millions of connections on busy event loops takes longer than limits.ObserveTimeout. The observer waits for
// nodes that make progress, up to a limit, but not for a node that stalls.
func TestSlowListingIsAwaited(t *testing.T) {
	const step = 100 * time.Millisecond
	for name, c := range map[string]struct {
		steps     int
		stalls    bool
		wantTotal int
		wantWait  time.Duration
	}{
		"slow":     {steps: 150, wantTotal: 150, wantWait: 15 * time.Second},
		"stalled":  {steps: 100, stalls: true, wantWait: 10*time.Second + limits.ObserveTimeout},
		"too slow": {steps: 1000, wantWait: limits.ListingMax + limits.ObserveTimeout},
	} {
		walk := func(ctx context.Context, _ bool, visit func([]observe.Connection)) error {
			for i := 0; i < c.steps && ctx.Err() == nil; i++ {
				time.Sleep(step)
				visit([]observe.Connection{{User: "al"}})
			}
			if c.stalls {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		for _, query := range []string{"node=1", "node=2"} {
			synctest.Test(t, func(t *testing.T) {
				one, two := newCluster(nil, nil)
				one.local.walk, two.local.walk = walk, walk

				began := time.Now()
				found, err := ask(t, one, query)
				waited := time.Since(began)
				if found.Total != c.wantTotal || (err == nil) != (c.wantTotal > 0) || (waited-c.wantWait).Abs() > step {
					t.Errorf("%s, %s: %d connections after %v, %v", name, query, found.Total, waited, err)
				}
				time.Sleep(step) // lets the other node's walk end
			})
		}
	}
}
