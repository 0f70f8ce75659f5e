package request

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/rookery-im/rookery/cluster/route"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// parkedTable parks one request of alice. told collects the inputs to her actor.
func parkedTable(t *testing.T) (b *Table, told *[]nodepb.Input, answer chan *nodepb.Answer, stop context.CancelFunc) {
	t.Helper()
	told = new([]nodepb.Input)
	b = NewTable(fixedPrefix(route.NewIDPrefix(1, 0)), func(f func()) bool { f(); return true }, func(_ string, msg nodepb.Input) error {
		*told = append(*told, msg)
		return nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	answer = make(chan *nodepb.Answer, 1)
	go func() {
		a, err := b.Ask(ctx, &nodepb.Ask{User: "alice", Asker: "alice", Device: 3, Body: &nodepb.Ask_List{List: &nodepb.List{Park: &nodepb.Park{}}}})
		if err != nil && !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		answer <- a
	}()
	synctest.Wait()
	return b, told, answer, cancel
}

// Whatever ends the wait at the actor wakes the request, so that its caller can ask
// again.
func TestParkedIsWoken(t *testing.T) {
	for name, wake := range map[string]func(g *Table, conn uint64){
		"by its actor":          func(g *Table, conn uint64) { g.Deliver(conn, &nodepb.Woken{}) },
		"when the park is lost": func(g *Table, conn uint64) { g.Lost(conn, "alice") },
		"when the shard moves":  func(g *Table, _ uint64) { g.LeaderChanged(func(user string) bool { return user == "alice" }) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b, told, answer, stop := parkedTable(t)
				defer stop()
				conn := (*told)[0].(*nodepb.Ask).GetList().GetPark().GetConn()
				if !route.IsRequest(conn) || route.IsStream(conn) {
					t.Errorf("parked under %x", conn)
				}
				b.LeaderChanged(func(string) bool { return false })
				wake(b, conn)
				if a := <-answer; a.GetWoken() == nil {
					t.Errorf("answered %v", a)
				}
				if len(b.waiting) > 0 {
					t.Error("the request is still waiting")
				}
				wake(b, conn) // too late, and no harm
			})
		})
	}
}

// A canceled request is forgotten here and at the actor, even if it was canceled
// before the loop saw it or the loop's queue is full.
func TestParkedIsCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, told, answer, stop := parkedTable(t)
		b.post = func(func()) bool { return false } // full
		stop()
		<-answer
		b.DropCanceled()
		if len(*told) != 2 || len(b.waiting) > 0 {
			t.Fatalf("told %v, %d wait", *told, len(b.waiting))
		}
		o := (*told)[1].(*nodepb.Unpark).GetOrigin()
		if conn := (*told)[0].(*nodepb.Ask).GetList().GetPark().GetConn(); o.GetConn() != conn || o.GetUser() != "alice" || o.GetDevice() != 3 || o.GetSession() != 0 {
			t.Errorf("unparked %v, parked under %d", o, conn)
		}

		var late func()
		b.post = func(f func()) bool {
			if late == nil {
				late = f
			}
			return true
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := b.Ask(ctx, &nodepb.Ask{User: "alice"}); !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		b.DropCanceled()
		late()
		if len(*told) != 2 || len(b.waiting) > 0 {
			t.Errorf("told %v, %d wait", *told, len(b.waiting))
		}
	})
}
