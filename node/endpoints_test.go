package node

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/transport/api"
)

// Clients are sent to live, ready gateways in order of load. The node that is asked
// is always listed.
func TestEndpoints(t *testing.T) {
	both := []string{control.RoleData, control.RoleGateway}
	v := &control.View{Members: []control.Member{
		{Number: 1, Node: "a", Clients: "ws://a", Roles: both, State: control.Ready},
		{Number: 2, Node: "b", Clients: "ws://b", Roles: both, State: control.Ready},
		{Number: 3, Node: "c", Clients: "ws://c", Roles: []string{control.RoleData}, State: control.Ready},
		{Number: 4, Node: "d", Clients: "ws://d", Roles: both, State: control.Leaving},
		{Number: 5, Node: "e", Clients: "", Roles: both, State: control.Ready},
		{Number: 6, Node: "f", Clients: "ws://f", Roles: both, State: control.Ready},
	}}
	me, b, f := api.Place{Node: "a"}, api.Place{Node: "b", URL: "ws://b"}, api.Place{Node: "f", URL: "ws://f"}
	for name, c := range map[string]struct {
		live []uint16
		view *control.View
		want []api.Place
	}{
		"by load":              {[]uint16{6, 1, 2}, v, []api.Place{f, me, b}},
		"no heartbeats yet":    {nil, v, []api.Place{me}},
		"no view":              {[]uint16{1, 2}, nil, []api.Place{me}},
		"some take no clients": {[]uint16{3, 4, 5, 9, 2, 1}, v, []api.Place{b, me}},
	} {
		if got := endpointsOf(c.live, c.view, "a"); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}

	to := destinationsOf([]api.Place{f, me, b}, v, 200)
	for turn, want := range [][]string{{"ws://b", "ws://f"}, {"ws://f", "ws://b"}, {"ws://b", "ws://f"}} {
		if got := to.alternates(turn); !slices.Equal(got, want) || to.rate != 400 {
			t.Errorf("client %d is sent to %v at %v a second, want %v", turn, got, to.rate, want)
		}
	}
	if to := destinationsOf([]api.Place{f, me, b}, &control.View{Members: v.Members[:1]}, 200); to.rate != 200 {
		t.Errorf("one data node gets %v hellos a second", to.rate)
	}
}
