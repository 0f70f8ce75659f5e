package control

import (
	"errors"
	"testing"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// The key that came with a token stays with its node, also while a gateway is away, until its removal.
func TestPublicKeyFollowsItsNode(t *testing.T) {
	n, gateway := newLeader(t, rows{}), gatewayNode(2)
	expect := func(when, key string, want error) {
		t.Helper()
		err := n.try(func(done func(error)) { n.c.CheckPublicKey(gateway.Node, []byte(key), done) })
		if !errors.Is(err, want) {
			t.Errorf("%s, the key %q: %v", when, key, err)
		}
	}
	expect("before the token", "", ErrPublicKey)

	if _, err := n.putRecord(&controlpb.PutRecord{Name: EnrollmentRecord(gateway.Node), Value: []byte("own")}); err != nil {
		t.Fatal(err)
	}
	expect("after the token", "own", nil)
	expect("after the token", "other", ErrPublicKey)

	n.join(gateway)
	gateway.Incarnation++
	admitted := n.join(gateway)
	if m, _ := n.c.View().Node(gateway.Node); string(m.PublicKey) != "own" || len(n.c.state.records) > 0 {
		t.Errorf("after a restart the key is %q, and %d records are left", m.PublicKey, len(n.c.state.records))
	}

	n.do(func(done func(error)) { n.c.Expire(admitted, done) })
	expect("while it is away", "own", nil)
	expect("while it is away", "other", ErrPublicKey)

	n.do(func(done func(error)) { n.c.RemoveByID(gateway.Node, true, done) })
	expect("after its removal", "own", ErrPublicKey)
}

// A member of an upgraded cluster has no recorded key, and names its key itself.
func TestPublicKeyAfterAnUpgrade(t *testing.T) {
	n, m := newLeader(t, rows{}), member(2)
	n.join(m)

	m.PublicKey = []byte("own")
	n.join(m)
	if stored, _ := n.c.View().Node(m.Node); string(stored.PublicKey) != "own" {
		t.Errorf("the key is %q", stored.PublicKey)
	}
}
