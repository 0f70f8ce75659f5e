package request

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/fault"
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
