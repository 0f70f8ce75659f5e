package control

import (
	"fmt"
	"slices"
	"testing"
)

// Each join and removal is reported once, whatever causes it, and nothing else is.
func TestMemberChanges(t *testing.T) {
	n := newNode(t, rows{})
	var got []string
	n.c.config.MemberChanged = func(c MemberChange) {
		got = append(got, fmt.Sprintf("%s joined=%t temporary=%t", c.Member.Node[35:], c.Joined, c.Temporary))
	}
	n.lead()
	expect := func(when string, want ...string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: %q", when, got)
		}
		got = nil
	}
	expect("the cluster is created")

	data := named(2, "", RoleData)
	n.join(data)
	data.Incarnation++
	number := n.join(data).Number
	expect("a node joins and restarts", "2 joined=true temporary=false")

	n.do(func(done func(error)) { n.c.Leave(number, done) })
	expect("it is leaving")
	n.do(func(done func(error)) { n.c.FinishLeave(number, done) })
	n.do(func(done func(error)) { n.c.RemoveByID(data.Node, true, done) })
	expect("it has left, and the command is repeated", "2 joined=false temporary=false")

	n.visit(3)
	n.visit(4)
	expect("a gateway takes another's number",
		"3 joined=true temporary=false", "3 joined=false temporary=true", "4 joined=true temporary=false", "4 joined=false temporary=true")

	n.join(gatewayNode(3))
	expect("one returns", "3 joined=true temporary=true")
	if err := n.removeAbsent(gatewayNode(4).Node); err != nil {
		t.Fatal(err)
	}
	expect("the other is shut out", "4 joined=false temporary=false")
}
