package control

import (
	"bytes"
	"testing"
)

// A gateway verifies with every key, but gets only the private keys that it uses.
func TestGatewayKeys(t *testing.T) {
	n := newLeader(t, rows{})
	gateway := n.join(named(2, "", RoleGateway))
	n.do(n.c.RotateKey)
	n.now = n.now.Add(2 * linksOutliveKey)
	n.do(n.c.RotateKey)
	full := n.c.View()
	for node, all := range map[string]bool{member(1).Node: true, gateway.Node: false} {
		v, err := ViewOf(full.ProtoFor(node))
		if err == nil {
			v, err = ViewOf(v.Proto()) // as after a restart
		}
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range full.Keys() {
			if k, _ := v.Lookup(want.ID); !k.Public.Equal(want.Public) || (k.Private != nil) != (all || i > 0) {
				t.Errorf("node %s: key %d is wrong", node, i)
			}
		}
		if (v.VAPIDKey() != nil) != all || v.VAPIDPublicKey() == nil || !bytes.Equal(v.VAPIDPublicKey(), full.VAPIDPublicKey()) {
			t.Errorf("node %s: the VAPID key is wrong", node)
		}
	}
}
