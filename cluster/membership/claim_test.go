package membership

import (
	"bytes"
	"net"
	"testing"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/testing/nettest"
)

// A node that creates a cluster at the address of another cluster's member finds out.
// A node that is merely dialed, or dialed without the key, does not.
func TestClaims(t *testing.T) {
	t.Parallel()
	c := newTestNodes(t)
	key, want := bytes.Repeat([]byte{1}, 32), Claim{uuid.NewString(), uuid.NewString()}
	claims := make(chan Claim, 100)
	fresh := c.start("fresh", 1, func(cfg *Config) {
		cfg.Key = key
		cfg.Claimed = func(c Claim) {
			select {
			case claims <- c:
			default:
			}
		}
	})
	caller := func(name string, key []byte, member string) {
		m := c.start(name, 1, func(cfg *Config) {
			cfg.Self.Cluster, cfg.Key, cfg.Seeds = want.Cluster, key, []string{address(fresh)}
			cfg.MemberAt = func(string) string { return member }
		})
		if n, err := m.Join(); err == nil {
			t.Errorf("%s joined %d nodes", name, n)
		}
	}
	caller("wrong seed", key, "")
	caller("wrong key", bytes.Repeat([]byte{2}, 32), uuid.NewString())
	caller("no key", nil, uuid.NewString())
	caller("old peer", key, want.Node)
	if got := <-claims; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// A peer that is too old to send a claim still lists its dead member.
func TestClaimFromMemberList(t *testing.T) {
	t.Parallel()
	c := newTestNodes(t)
	want := Claim{uuid.NewString(), uuid.NewString()}
	where := nettest.FreeAddress(t)
	first := c.start(want.Node, 1, func(cfg *Config) { cfg.Self.Cluster, cfg.Bind = want.Cluster, where })
	peer := c.start("peer", 1, func(cfg *Config) { cfg.Self.Cluster, cfg.Seeds = want.Cluster, []string{where} })
	c.until(func() bool { return len(peer.Members()) == 2 })
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	claims := make(chan Claim, 1)
	c.start("fresh", 1, func(cfg *Config) {
		cfg.Bind = where
		cfg.Claimed = func(c Claim) {
			select {
			case claims <- c:
			default:
			}
		}
	})
	if got := <-claims; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// Seeds that accept a connection and then stay silent delay no other seed.
func TestSeedsAreDialedAtOnce(t *testing.T) {
	t.Parallel()
	c := newTestNodes(t)
	var silent []net.Listener
	var seeds []string
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		silent, seeds = append(silent, l), append(seeds, l.Addr().String())
	}
	b := c.start("b", 1, func(cfg *Config) { cfg.Seeds, cfg.Profile = append(seeds, address(c.start("a", 1, nil))), LAN })
	for _, l := range silent {
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	c.sees(b, "a.1", "b.1")
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, seed := range seeds {
		if !b.dialing[seed] {
			t.Errorf("the dial to %s timed out before the others began", seed)
		}
	}
}
