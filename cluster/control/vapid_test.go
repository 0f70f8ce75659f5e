package control

import "testing"

// Browsers bind their subscriptions to the key, so it must never change.
func TestVAPIDKeyIsMadeOnce(t *testing.T) {
	n := newLeader(t, rows{})
	key := n.c.View().VAPIDKey()
	if key == nil {
		t.Fatal("a new cluster has no key")
	}

	n.do(n.c.RotateKey)
	sent, err := ViewOf(newLeader(t, n.rows).c.View().Proto())
	if err != nil || !key.Equal(sent.VAPIDKey()) {
		t.Errorf("another key after a restart: %v", err)
	}
}
