package agent

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
)

// A member must keep addresses that the other machines can reach. Nothing here is dialed.
func TestAMemberStaysReachable(t *testing.T) {
	const own, other, loopback = "192.0.2.1:7946", "192.0.2.2:7946", "127.0.0.1:7946"
	direct, tunnel := Addresses{Gossip: own}, Addresses{Gossip: loopback, Advertise: "192.0.2.1"}
	for _, row := range []struct {
		last, next  Addresses
		other, want string
	}{
		{direct, Addresses{Gossip: "192.0.2.9:7000"}, other, ""},
		{direct, Addresses{Gossip: "0.0.0.0:7946", Advertise: "192.0.2.1"}, other, ""},
		{direct, Addresses{Gossip: loopback}, other, "gossip: "},
		{direct, Addresses{Join: []string{other}}, other, "gossip: "},
		{direct, Addresses{Gossip: own, Peer: "[::1]:7947"}, other, "peer: "},
		{direct, Addresses{Gossip: own, Advertise: "127.0.0.1"}, other, "advertise: "},
		{direct, Addresses{Gossip: own, Advertise: "0.0.0.0"}, other, "advertise: "},
		{direct, Addresses{Gossip: own, Advertise: "[::]"}, other, "advertise: "},
		{direct, Addresses{Gossip: own, Advertise: "224.0.0.1"}, other, "advertise: "},
		{direct, Addresses{Gossip: own, Advertise: "192.0.2.2"}, other, "advertise: "},
		{direct, Addresses{Gossip: "10.0.0.1:7000", Peer: "10.0.0.1:7946", Advertise: "192.0.2.2"}, other, "advertise: "},
		{direct, Addresses{Gossip: "10.0.0.1:7000", Advertise: "192.0.2.2"}, other, ""}, // behind the other's NAT
		{direct, Addresses{Gossip: "10.0.0.1:7946", Advertise: "192.0.2.9"}, other, ""},
		{direct, tunnel, other, "gossip: "},
		{tunnel, tunnel, other, ""},
		{direct, Addresses{Gossip: loopback}, "192.0.2.1:8000", ""},
	} {
		err := row.next.CheckReachable(row.last, control.Member{Gossip: own}, []control.Member{{Gossip: row.other}})
		if (err == nil) != (row.want == "") || !strings.HasPrefix(fmt.Sprint(err), row.want) {
			t.Errorf("%+v: %v", row, err)
		}
	}
}
