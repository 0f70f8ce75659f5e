package request

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// If the actor panics, its response arrives before Tell returns.
func TestAnswerWithinTell(t *testing.T) {
	var b *Table
	b = NewTable(fixedPrefix(route.NewIDPrefix(1, 0)), func(f func()) bool { f(); return true }, func(_ string, msg nodepb.Input) error {
		b.Deliver(0, &nodepb.Answer{Request: msg.(*nodepb.Ask).GetRequest()})
		return nil
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := b.Ask(ctx, &nodepb.Ask{User: "alice"}); err != nil {
		t.Fatal(err)
	}
	if len(b.waiting) > 0 {
		t.Errorf("%d requests still wait", len(b.waiting))
	}
}

func TestRejectedAsk(t *testing.T) {
	b := NewTable(fixedPrefix(route.NewIDPrefix(1, 0)), func(f func()) bool { f(); return true }, func(string, nodepb.Input) error { return errors.New("no leader") })
	a, err := b.Ask(t.Context(), &nodepb.Ask{User: "alice"})
	if err != nil || a.GetFault().GetCode() != string(fault.Unavailable) {
		t.Fatalf("got %v, %v", a, err)
	}
	if len(b.waiting) > 0 {
		t.Errorf("%d requests still wait", len(b.waiting))
	}
}

func fixedPrefix(s route.IDPrefix) func() *route.IDPrefix {
	return func() *route.IDPrefix { return &s }
}

// A send that waits for its recipient's new leader is not repeated once its device is unlinked.
func TestWaitingSendOfUnlinkedDevice(t *testing.T) {
	var b *Table
	attempts := 0
	b = NewTable(fixedPrefix(route.NewIDPrefix(1, 0)), func(f func()) bool { f(); return true }, func(user string, msg nodepb.Input) error {
		if user == "bob" {
			attempts++
			return fault.ErrLeaderChanged
		}
		a := &nodepb.Answer{Request: msg.(*nodepb.Ask).GetRequest()}
		if attempts == 2 {
			a.Body = &nodepb.Answer_Fault{Fault: fault.New(fault.Unauthenticated, fault.ReasonDeviceUnlinked, "")}
		}
		b.Deliver(0, a)
		return nil
	})
	a, err := b.Ask(t.Context(), &nodepb.Ask{User: "bob", Asker: "alice", Device: 1, Body: &nodepb.Ask_Send{Send: &nodepb.Send{}}})
	if err != nil || a.GetFault().GetReason() != fault.ReasonDeviceUnlinked || attempts != 2 {
		t.Errorf("got %v, %v after %d attempts", a, err, attempts)
	}
}
