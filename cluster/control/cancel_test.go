package control

import (
	"errors"
	"testing"
)

// The leader may decide to finish a removal just after the operator has cancelled it.
func TestCancelledRemovalDoesNotFinish(t *testing.T) {
	n := newNode(t, rows{})
	n.lead()
	two := n.join(member(2))
	n.join(member(3))
	leave := func(done func(error)) { n.c.Leave(2, done) }
	cancel := func(done func(error)) { n.c.CancelLeave(2, done) }
	finish := func(done func(error)) { n.c.FinishLeave(2, done) }
	n.do(leave)
	n.do(cancel)
	n.do(finish)
	n.do(func(done func(error)) { n.c.MarkReady(two.Node, done) })
	if m, _ := n.c.View().Member(2); m.State != Ready || len(n.c.View().Of(1)) != 3 {
		t.Fatalf("%+v holds %v", m, n.c.View().Of(1))
	}
	n.do(leave)
	n.do(finish)
	if err := n.try(cancel); !errors.Is(err, ErrRemoved) {
		t.Errorf("after the removal: %v", err)
	}
}
