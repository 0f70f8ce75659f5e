package ident

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// A shard refuses an actor id that is longer than a user id, so the longest names could not upload.
func TestEveryUserHasAnUploadsActorOfItsOwn(t *testing.T) {
	seen := map[string]bool{}
	for n := 1; n <= limits.UserID; n++ {
		id := ActorOfUploads(strings.Repeat("a", n))
		if len(id) > limits.UserID || seen[id] {
			t.Errorf("a name of %d bytes has the actor %q", n, id)
		}
		seen[id] = true
	}
}
