package observer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// leads is a node's shards, which give the same answer for any id.
type leads []observe.Actor

func (l leads) Inspect(context.Context, string) ([]observe.Actor, error) { return l, nil }
func (leads) Quarantined(context.Context) (observe.Quarantine, error) {
	return observe.Quarantine{}, nil
}

// tunnel is the response of a node.
type tunnel struct{ *io.PipeWriter }

func (tunnel) Header() http.Header              { return http.Header{} }
func (tunnel) WriteHeader(int)                  {}
func (tunnel) Flush()                           {}
func (tunnel) SetWriteDeadline(time.Time) error { return nil }

// newCluster returns nodes 1 and 2. Node 3 is down, and node 4 hangs.
func newCluster(first, second leads) (one, two *Observer) {
	view := &control.View{Shards: 1}
	for i, node := range []string{"one", "two", "down", "hung"} {
		view.Members = append(view.Members, control.Member{Node: node, Number: uint16(i + 1)})
	}
	call := func(ctx context.Context, node, path string) (io.ReadCloser, error) {
		if node == "down" {
			return nil, errors.New("connection refused")
		}
		r, w := io.Pipe()
		context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
		if node == "two" {
			go func() {
				defer w.Close()
				two.Handler().ServeHTTP(tunnel{w}, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
			}()
		}
		return r, nil
	}
	open := func(node string, shards leads) *Observer {
		return New(Config{
			Node: node, Tracer: &observe.Tracer{}, Meter: &observe.Meter{}, Shards: shards, Call: call, Stuck: func() error { return nil },
			View: func() *control.View { return view },
		})
	}
	return open("one", first), open("two", second)
}

// An operator looks when something is wrong, so nodes that fail must not hide the others' events.
func TestTraceMergesTheNodesThatAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := newCluster(nil, nil)
		go func() {
			time.Sleep(30 * time.Second)
			for _, o := range []*Observer{two, one, two} {
				time.Sleep(time.Millisecond)
				o.cfg.Tracer.Note(observe.Event{What: observe.Written, User: "bob"})
			}
		}()

		var got []string
		err := one.Trace(t.Context(), "bob", time.Minute, func(events []observe.Event) error {
			for _, e := range events {
				got = append(got, strings.TrimSpace(fmt.Sprintln(e.What, e.Node, e.Reason)))
			}
			return nil
		})
		want := []string{
			"started 0", "unanswered 3 connection refused", "unanswered 4 the request timed out",
			"written 2", "written 1", "written 2", "ended 0",
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

// Looking costs the nodes time, so it is limited, and ends with its asker.
func TestLookingIsLimitedAndEndsWithTheAsker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := newCluster(nil, nil)
		ctx, leave := context.WithCancel(t.Context())
		trace := func() error { return one.Trace(ctx, "bob", time.Hour, func([]observe.Event) error { return nil }) }
		top := func() error { _, err := one.Top(ctx, limits.TopMax, 1); return err }
		for _, look := range []func() error{trace, top} {
			for range limits.Observers {
				go func() { _ = look() }()
			}
			time.Sleep(time.Second)
			if err := look(); !errors.Is(err, observe.ErrBusy) {
				t.Errorf("one too many: %v", err)
			}
		}

		isOn := func(o *Observer) [2]bool { return [2]bool{o.cfg.Tracer.Traced().Anyone(), o.cfg.Meter.On()} }
		if isOn(two) != [2]bool{true, true} {
			t.Errorf("while asked: %v", isOn(two))
		}
		leave()
		synctest.Wait()
		if isOn(one) != [2]bool{} || isOn(two) != [2]bool{} {
			t.Errorf("after the asker has left: %v, %v", isOn(one), isOn(two))
		}
	})
}

// Show believes the newest leader, finds a failed branch of a healthy group, and calls an id
// unknown only on its leader's word.
func TestShow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := func(id string, shard uint32, term uint64, rows int) observe.Actor {
			return observe.Actor{Place: observe.Place{Actor: id, Shard: shard}, Term: term, Size: observe.Size{Rows: rows}}
		}
		failed := in("b:g_team", 3, 1, 0)
		failed.LastFault = &observe.Fault{Cause: "damaged"}
		one, _ := newCluster(leads{in("g_team", 1, 1, 5), in("b:g_team", 2, 1, 0)}, leads{in("g_team", 1, 2, 5), failed})
		for _, id := range []string{"g_team", "b:g_team"} {
			d, err := one.Show(t.Context(), id)
			if err != nil || d.Node != 2 || len(d.Branches) != 1 || d.Branches[0].LastFault == nil || len(d.Unanswered) != 2 {
				t.Errorf("%s: %+v, %v", id, d, err)
			}
		}

		one, _ = newCluster(leads{in("nobody", 1, 1, 0)}, nil)
		if _, err := one.Show(t.Context(), "nobody"); !errors.Is(err, observe.ErrNoActor) {
			t.Errorf("without rows: %v", err)
		}
		if _, err := one.Show(t.Context(), "bob"); !strings.Contains(fmt.Sprint(err), "no leader has answered; node 3") {
			t.Errorf("without a leader: %v", err)
		}
	})
}
