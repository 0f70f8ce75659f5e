package control

import (
	"errors"
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

func (n *node) result(start func(done func(error))) error {
	err := errUnanswered
	start(func(e error) { err = e })
	n.commit()
	return err
}

// Requests to the meta group may be repeated at any time, which must not revive a revoked key.
func TestAPIKeys(t *testing.T) {
	n := newNode(t, rows{})
	n.lead()
	add := func(id int) error {
		return n.result(func(done func(error)) { n.c.AddAPIKey(&controlpb.APIKey{Id: fmt.Sprint(id), Hash: []byte{1}}, done) })
	}
	revoke := func(id string) error { return n.result(func(done func(error)) { n.c.RevokeAPIKey(id, done) }) }
	for id := range limits.APIKeys {
		if err := add(id); err != nil {
			t.Fatal(err)
		}
	}
	if err := add(limits.APIKeys); !errors.Is(err, ErrTooManyAPIKeys) {
		t.Errorf("past the limit: %v", err)
	}
	if err := revoke("typo"); !errors.Is(err, ErrNoAPIKey) {
		t.Errorf("an unknown key: %v", err)
	}
	if err := errors.Join(revoke("0"), revoke("0"), add(0), add(1)); err != nil {
		t.Fatal(err)
	}

	n = newNode(t, n.rows)
	n.lead()
	var keys []*controlpb.APIKey
	err := n.result(func(done func(error)) {
		n.c.APIKeys(func(list []*controlpb.APIKey, err error) { keys = list; done(err) })
	})
	if err != nil || len(keys) != limits.APIKeys-1 || keys[0].GetId() != "1" {
		t.Errorf("after a restart: %v, keys %v", err, keys)
	}
}
