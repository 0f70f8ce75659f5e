package control

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// announce runs after each entry of every test. A change must give its receivers exactly what the
// whole view would, and older versions must be sent none.
func (n *node) announce(was *View) {
	v := n.c.View()
	if !v.Newer(was) {
		return
	}
	for _, a := range v.Announce(was, "") {
		n.sent += len(a.To) * proto.Size(a.Message)
		to, got := a.To[len(a.To)-1], a.Message.GetView()
		if change := a.Message.GetChange(); change != nil {
			known, _ := ViewOf(was.ProtoFor(to))
			if known == nil {
				continue // it had no data node, and no node adopts such a view
			}
			next, err := known.With(change)
			if err != nil {
				n.t.Fatal(err)
			}
			got = next.Proto()
		}
		if want := v.ProtoFor(to); !proto.Equal(got, want) {
			n.t.Fatalf("node %s has\n%v, want\n%v", to, got, want)
		}
	}
}

// Keys follow a node's roles, and settings and revocations outlast later changes. See announce.
func TestChangesOfEveryKind(t *testing.T) {
	n := newLeader(t, rows{})
	n.join(named(2, "", RoleGateway))
	n.join(named(3, "", RoleData))
	n.do(func(done func(error)) {
		n.c.PutSettings(&controlpb.Settings{Version: 1, Values: map[string]string{"a": "1"}}, done)
	})
	n.do(n.c.RotateKey)
	n.now = n.now.Add(2 * linksOutliveKey)
	n.join(named(4, "", RoleData))
	n.join(named(2, "", RoleData))
	n.join(named(3, "", RoleGateway))
	n.do(func(done func(error)) { n.c.PutSettings(&controlpb.Settings{Version: 2}, done) })
	n.do(func(done func(error)) { n.c.Remove(4, done) })
	n.do(func(done func(error)) { n.c.Remove(3, done) })

	v := n.c.View()
	for name, c := range map[string]*controlpb.ViewChange{
		"empty":               {From: v.Version},
		"for another version": {From: v.Version - 1, Next: v.header()},
		"without a placement": {From: v.Version, Next: v.header(), Groups: []uint32{1}},
		"of an unknown group": {From: v.Version, Next: &controlpb.View{Groups: []*controlpb.Placement{{}}}, Groups: []uint32{v.Shards + 1}},
	} {
		if _, err := v.With(c); !errors.Is(err, ErrView) {
			t.Errorf("a change that is %s: %v", name, err)
		}
	}
}
