package control

import (
	"errors"
	"testing"
)

func (n *node) retire(id string) error {
	err := errUnanswered
	n.c.RetireKey(id, func(e error) { err = e })
	n.commit()
	return err
}

// Only an older key can be retired.
func TestRetireKey(t *testing.T) {
	n := newNode(t, rows{})
	n.lead()
	first, _ := n.c.View().Signing()
	n.do(n.c.RotateKey)
	second, _ := n.c.View().Signing()
	if err := n.retire(second.ID); !errors.Is(err, ErrKeyInUse) {
		t.Errorf("the signing key: %v", err)
	}
	if err := n.retire("typo"); !errors.Is(err, ErrNoKey) {
		t.Errorf("an unknown key: %v", err)
	}
	before := n.c.View()
	if keys := before.Keys(); len(keys) != 2 || keys[0].ID != first.ID {
		t.Fatalf("%d keys after the refusals, or in the wrong order", len(keys))
	}
	if err := errors.Join(n.retire(first.ID), n.retire(first.ID)); err != nil {
		t.Fatal(err)
	}
	for name, v := range map[string]*View{"running": n.c.View(), "restarted": newNode(t, n.rows).c.View()} {
		_, trusted := v.Lookup(first.ID)
		if signing, _ := v.Signing(); trusted || signing.ID != second.ID || !v.Newer(before) {
			t.Errorf("%s: retired key trusted: %v, signing key %s, version %d", name, trusted, signing.ID, v.Version)
		}
	}
}
