package peer

import (
	"strings"
	"testing"
	"time"
)

// A link that cannot recover logs what to do, at both ends.
func TestAdvice(t *testing.T) {
	later := start(t, "a", 5, nil)
	b := start(t, "b", 1, nil)
	meet(later, b)
	for _, n := range []struct {
		from *node
		to   string
	}{{later, "b"}, {b, "a"}} {
		if err := n.from.Send(n.to, body(0)); err != nil {
			t.Fatal(err)
		}
	}
	b.until(func() bool { return len(b.got) == 1 })
	later.until(func() bool { return len(later.got) == 1 })
	later.stop()
	for b.State("a").In {
		<-time.After(time.Millisecond)
	}
	older := start(t, "a", 4, nil)
	older.SetPeers(map[string]string{"b": b.address})
	b.SetPeers(map[string]string{"a": older.address})
	secret := start(t, "s", 1, func(c *Config) { c.TLS = newAuthority(t).node("s") })
	secret.SetPeers(map[string]string{"b": b.address})
	plain := start(t, "p", 1, nil)
	plain.SetPeers(map[string]string{"s": secret.address})
	for _, c := range []struct {
		from     *node
		to, want string
	}{
		{older, "b", "a later start of this node: this data directory is an older copy"},
		{b, "a", "a later start of the peer"},
		{secret, "b", "node-cert, node-key and node-ca are missing there"},
		{plain, "s", "are node-cert, node-key and node-ca missing here"},
	} {
		_, err := c.from.to(c.to).stream()
		if got := advice(err, c.from.cfg.TLS != nil, false); !strings.Contains(got, c.want) {
			t.Errorf("%s to %s: %q of %v, want %q", c.from.cfg.Node, c.to, got, err, c.want)
		}
	}
	if _, err := plain.to("s").stream(); advice(err, false, true) != "" {
		t.Errorf("a peer that was connected has exited: %v", err)
	}
	plain.SetPeers(map[string]string{"n": later.address})
	_, err := plain.to("n").stream()
	if got := advice(err, false, false); err == nil || got != "" {
		t.Errorf("nothing listens at the address: %q of %v", got, err)
	}
}
