package node

import (
	"crypto/x509"
	"net"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/overload"
	"github.com/rookery-im/rookery/node/internal/redirect"
	"github.com/rookery-im/rookery/node/settings"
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

	loads := map[uint16]route.Load{1: {}, 2: {Connections: 7, MaxConnections: 9, HelloTime: 5}, 3: {Overload: overload.Signal{Limit: overload.Group}}, 4: {}, 5: {}}
	to := destinationsOf(route.Loads{ByNode: loads, Drains: 2}, v, "a")
	want := []redirect.Node{{URL: "ws://b", Connections: 7, MaxConnections: 9, HelloTime: 5}}
	if !slices.Equal(to.Nodes, want) || to.DataNodes != 6 || to.Drains != 2 || !to.Overloaded {
		t.Errorf("a drain knows %+v", to)
	}

	// Of six data nodes, three others must run. They need not take clients.
	for _, running := range [][]uint16{{1, 2, 3}, {1, 2, 3, 4}} {
		if to := destinationsOf(route.Loads{Running: running}, v, "a"); to.NoMajority != (len(running) == 3) {
			t.Errorf("with the nodes %v running, a drain knows %+v", running, to)
		}
	}
}

// A client that is sent to an address which the certificate lacks fails there, and backs off.
func TestAddressesThatTheCertificateLacksAreLeftOut(t *testing.T) {
	const own, other = "wss://10.0.0.1:443/v1/ws", "wss://10.0.0.2:443/v1/ws"
	naming := func(addresses ...string) *x509.Certificate {
		c := &x509.Certificate{DNSNames: []string{"chat.example.org"}}
		for _, a := range addresses {
			c.IPAddresses = append(c.IPAddresses, net.ParseIP(a))
		}
		return c
	}
	for name, c := range map[string]struct {
		certificate           *x509.Certificate
		other, own, publicURL string
		usable                bool
	}{
		"only a domain":             {naming(), other, own, "", false},
		"and loopback":              {naming("127.0.0.1"), other, own, "", false},
		"IPv6":                      {naming(), "wss://[fd00::2]:443/v1/ws", own, "", false},
		"one lacks its public-url":  {naming(), other, "wss://chat.example.org", "wss://chat.example.org", false},
		"the other has a name":      {naming(), "wss://b.example.org/v1/ws", own, "", true},
		"one certificate for all":   {naming("10.0.0.2"), other, own, "", true},
		"a certificate for each":    {naming("10.0.0.1"), other, own, "", true},
		"addresses in public-url":   {naming(), other, own, own, true},
		"a proxy has a certificate": {nil, other, own, "", true},
	} {
		s := servers{cfg: &settings.Config{Node: Config{PublicURL: c.publicURL}}}
		s.certificate.Store(c.certificate)
		if got := s.clientsCanVerify(c.other, c.own); got != c.usable {
			t.Errorf("%s: usable is %v", name, got)
		}
	}
}
