package vault

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A client adds one id to a long list again and again, which must not write the list each time.
func TestOneMoreIDWritesOnePart(t *testing.T) {
	var media []string
	for i := range limits.VaultMedia - 1 {
		media = append(media, fmt.Sprint("m_", i))
	}
	order, parts := splitVault(media, nil, nil)
	old := &nodepb.Vault{Row: &storepb.VaultRow{Order: order}, Parts: parts}
	if got, ok := joinVault(old); !ok || !slices.Equal(got, media) {
		t.Fatalf("the list came back with %d of %d ids, or in another order", len(got), len(media))
	}
	if _, changed := splitVault(slices.Insert(media, 77, "m_new"), nil, old); len(changed) != 1 || len(changed[0].GetIds()) > 2*limits.VaultMedia/256 {
		t.Errorf("one more id changes %d parts", len(changed))
	}
	if _, changed := splitVault(nil, nil, old); len(changed) != len(parts) {
		t.Errorf("an empty list deletes %d of %d parts", len(changed), len(parts))
	}
}
