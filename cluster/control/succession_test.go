package control

import (
	"errors"
	"testing"
)

func named(i int, name, role string) Member {
	m := member(i)
	m.Name, m.Roles = name, []string{role}
	return m
}

// A name costs a member its place only if a new data node takes it and the member stays away.
func TestReplacedByName(t *testing.T) {
	n := newLeader(t, rows{})
	n.join(named(2, "pod", RoleData))
	n.join(named(3, "other", RoleData))
	for _, step := range []struct {
		what     string
		joins    Member
		replaced bool
	}{
		{"a member is renamed", named(3, "pod", RoleData), false},
		{"a new gateway", named(4, "pod", RoleGateway), false},
		{"a new data node", named(5, "pod", RoleData), true},
		{"the old node returns", named(2, "pod", RoleData), false},
	} {
		n.join(step.joins)
		if old, _ := n.c.View().Member(2); n.c.View().Replaced(old) != step.replaced {
			t.Errorf("%s: replaced is not %v", step.what, step.replaced)
		}
	}
}

// Only gateways expire. The operator's removal stays final.
func TestExpire(t *testing.T) {
	n := newLeader(t, rows{})
	gateway := named(2, "", RoleGateway)
	for _, m := range []Member{gateway, named(3, "", RoleData)} {
		n.join(m)
		n.do(func(done func(error)) { n.c.Expire(m, done) })
	}
	if n.state(2) == Ready || n.state(3) != Ready {
		t.Fatalf("%+v", n.c.View().Members)
	}
	n = newNode(t, n.rows)
	n.lead()
	if n.join(gateway); n.state(2) != Ready {
		t.Fatalf("the gateway returned as %v", n.state(2))
	}
	n.do(func(done func(error)) { n.c.Remove(2, done) })
	n.do(func(done func(error)) { n.c.Expire(gateway, done) })
	if _, err := n.admit(gateway); !errors.Is(err, ErrRemoved) {
		t.Errorf("after the operator's removal: %v", err)
	}
}
