package vault

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// vaultParts has a vault's parts by number. One that is nil has no ids.
type vaultParts [256]*storepb.VaultPart

func partsOf(v *nodepb.Vault) (parts vaultParts) {
	for _, part := range v.GetParts() {
		parts[byte(part.GetNumber())] = part
	}
	return parts
}

// vaultSizes returns the size of each id that a vault lists.
func vaultSizes(v *nodepb.Vault) map[string]uint64 {
	sizes := make(map[string]uint64, len(v.GetRow().GetOrder()))
	for _, part := range v.GetParts() {
		for i, id := range part.GetIds() {
			sizes[id] = part.GetSizes()[i]
		}
	}
	return sizes
}

// splitVault spreads a list over the parts. It returns the list's order, and the parts that
// differ from those of the old vault.
func splitVault(media []string, sizes map[string]uint64, old *nodepb.Vault) (order []byte, changed []*storepb.VaultPart) {
	var parts vaultParts
	for n := range parts {
		parts[n] = &storepb.VaultPart{Number: uint32(n)}
	}
	for _, id := range media {
		n := ident.VaultPart(id)
		order, parts[n].Ids, parts[n].Sizes = append(order, n), append(parts[n].Ids, id), append(parts[n].Sizes, sizes[id])
	}
	for n, was := range partsOf(old) {
		if !slices.Equal(was.GetIds(), parts[n].GetIds()) {
			changed = append(changed, parts[n])
		}
	}
	return order, changed
}

// joinVault returns the list that splitVault was given, or false if the parts do not fit the order.
func joinVault(v *nodepb.Vault) ([]string, bool) {
	parts := partsOf(v)
	var taken [len(parts)]int
	media := make([]string, 0, len(v.GetRow().GetOrder()))
	for _, n := range v.GetRow().GetOrder() {
		if taken[n] == len(parts[n].GetIds()) {
			return nil, false
		}
		media = append(media, parts[n].GetIds()[taken[n]])
		taken[n]++
	}
	return media, true
}
