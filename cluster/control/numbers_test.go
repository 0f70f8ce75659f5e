package control

import (
	"errors"
	"testing"
	"time"
)

func gatewayNode(i int) Member { return named(i, "", RoleGateway) }

// visit lets a gateway join and expire.
func (n *node) visit(i int) (m Member) {
	n.now = n.now.Add(time.Second)
	m, _ = n.admit(gatewayNode(i))
	n.do(func(done func(error)) { n.c.Expire(m, done) })
	return m
}

func (n *node) removeAbsent(name string) error {
	return n.try(func(done func(error)) { n.c.RemoveAbsent(name, func(_ Member, err error) { done(err) }) })
}

// Gateways that come and go share one number, and leave a bounded number of rows. Each of them can
// return, remembered or not, unless the operator has removed it.
func TestGatewaysComeAndGo(t *testing.T) {
	n := newLeader(t, rows{})
	if err := n.removeAbsent(gatewayNode(2).Node); !errors.Is(err, ErrNoMember) {
		t.Errorf("an unknown id, before any was forgotten: %v", err)
	}
	const last = maxAbsent + 20
	before, previous := len(n.rows), uint64(0)
	for i := 2; i <= last; i++ {
		m := n.visit(i)
		routed := m.Base + m.Incarnation
		if m.Number != 2 || routed>>32 <= previous>>32 || routed%64 == previous%64 {
			t.Fatalf("gateway %d has number %d, and incarnation %x after %x", i, m.Number, routed, previous)
		}
		previous = routed
	}
	if added := len(n.rows) - before; added > maxAbsent+1 {
		t.Errorf("%d rows are left", added)
	}
	n = newNode(t, n.rows)
	n.lead()
	if m := n.join(named(last+1, "", RoleData)); m.Number != 3 {
		t.Errorf("a data node has number %d", m.Number)
	}
	for _, i := range []int{2, last - 1} {
		if m := n.join(gatewayNode(i)); n.state(m.Number) != Ready {
			t.Errorf("gateway %d returns as %+v", i, m)
		}
		removed := gatewayNode(i + 1)
		if err := n.removeAbsent(removed.Node); err != nil || !n.c.View().Revokes(removed.Node) {
			t.Errorf("gateway %d is not revoked: %v", i+1, err)
		}
		_, err := n.admit(removed)
		if renewal := n.try(func(done func(error)) { n.c.CheckReturning(removed.Node, done) }); !errors.Is(err, ErrRemoved) || !errors.Is(renewal, ErrRemoved) {
			t.Errorf("gateway %d after its removal: %v, %v", i+1, err, renewal)
		}
	}
}

// A removal hits the node that the operator meant, and lasts when its number is reused.
func TestRemovalOutlastsTheNumber(t *testing.T) {
	n := newLeader(t, rows{})
	n.visit(2)
	n.join(gatewayNode(3))
	n.do(func(done func(error)) { n.c.RemoveByID(gatewayNode(2).Node, false, done) })
	if n.state(2) != Ready {
		t.Fatal("the number's next holder is removed")
	}
	n.do(func(done func(error)) { n.c.RemoveByID(gatewayNode(3).Node, true, done) })
	soon := n.join(gatewayNode(4))
	n.now = n.now.Add(numberRest)
	if later := n.join(gatewayNode(5)); soon.Number != 3 || later.Number != 2 {
		t.Errorf("numbers %d and %d", soon.Number, later.Number)
	}
	for _, i := range []int{2, 3} {
		if _, err := n.admit(gatewayNode(i)); !errors.Is(err, ErrRemoved) {
			t.Errorf("gateway %d: %v", i, err)
		}
	}
}
