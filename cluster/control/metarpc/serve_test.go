package metarpc

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// rows is the meta group's store.
type rows map[string][]byte

func (r rows) Put(key, value []byte) { r[string(key)] = value }
func (r rows) Delete(key []byte)     { delete(r, string(key)) }
func (r rows) Scan(_, _ []byte, fn func(key, value []byte) bool) error {
	for key, value := range r {
		if !fn([]byte(key), value) {
			break
		}
	}
	return nil
}

// group is a meta group that confirms an operation when the test calls confirm.
type group struct {
	machine *control.Control
	confirm func()
}

func (g *group) Propose(token uint64, data []byte) error {
	g.confirm = func() {
		if err := g.machine.Apply(1, 1, data); err == nil {
			g.machine.Committed(token)
		}
	}
	return nil
}

func (g *group) Read(token uint64) error {
	g.confirm = func() { g.machine.Confirmed(token) }
	return nil
}

func node(i int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", i) }

// leader of a cluster of one.
func leader(t *testing.T) *group {
	t.Helper()
	m, err := control.New(control.Config{
		Store: rows{}, Shards: 1, Level: feature.Newest, Cluster: node(0), Self: control.Member{Node: node(1), Incarnation: 1, Roles: []string{control.RoleData}},
	})
	if err != nil {
		t.Fatal(err)
	}
	g := &group{machine: m}
	m.Attach(g)
	m.Lead(1)
	g.confirm()
	return g
}

// A leader that does not know it was deposed cannot know which nodes its successor has
// admitted. It must not refuse one, because a refusal is final.
func TestDeposedLeaderRefusesNoNode(t *testing.T) {
	g := leader(t)
	var got *controlpb.Response
	ask := func() {
		got = nil
		Serve(g.machine, "", node(2), &controlpb.Request{Body: &controlpb.Request_Ready{Ready: &controlpb.Empty{}}}, func(a *controlpb.Response) { got = a })
	}
	ask()
	if got != nil {
		t.Errorf("answered before the group has confirmed anything: %v", got)
	}
	g.machine.Follow()
	if got.GetOutcome() != controlpb.Outcome_UNKNOWN {
		t.Errorf("answered %v by a leader that was deposed", got)
	}

	g.machine.Lead(2)
	g.confirm()
	ask()
	g.confirm()
	if got.GetOutcome() != controlpb.Outcome_REFUSED || got.GetCode() != "no_member" {
		t.Errorf("a non-member is answered %v", got)
	}
}

// A node that is not a member gets the view without the private keys.
func TestNonMembersGetNoKeys(t *testing.T) {
	v := leader(t).machine.View()
	for asker, want := range map[string]int{node(1): 1, node(2): 0} {
		ServeView(v, asker, func(a *controlpb.Response) {
			if got := len(a.GetView().GetKeys()); got != want || len(a.GetView().GetMembers()) != 1 {
				t.Errorf("%s is shown %d keys, want %d", asker, got, want)
			}
			if shown := len(a.GetView().GetVapidKey()) > 0; shown != (want > 0) {
				t.Errorf("%s is shown the VAPID key: %t", asker, shown)
			}
		})
	}
}
