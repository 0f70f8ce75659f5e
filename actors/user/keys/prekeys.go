package keys

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func prekeyKey(device uint32, ref *storepb.PrekeyRef) string {
	return table.DeviceKey(device) + string(mailbox.U32(ref.GetNumber()))
}

// choosePrekeys returns one key of each kind: the oldest one-time key if that is allowed, or else
// the last-resort key.
func choosePrekeys(index *storepb.PrekeyIndex, oneTime bool) (chosen []*storepb.PrekeyRef) {
	for _, ref := range index.GetKeys() {
		i := slices.IndexFunc(chosen, func(c *storepb.PrekeyRef) bool { return c.GetKind() == ref.GetKind() })
		switch {
		case !oneTime && !ref.GetLastResort():
		case i < 0:
			chosen = append(chosen, ref)
		case chosen[i].GetLastResort():
			chosen[i] = ref
		}
	}
	return chosen
}

// prekeyDigest identifies a key by its kind, id and bytes.
func prekeyDigest(key *storepb.Prekey) uint64 {
	name := fmt.Appendf(nil, "%d:%s%d:%s", len(key.GetKind()), key.GetKind(), len(key.GetId()), key.GetId())
	sum := sha256.Sum256(append(name, key.GetKey()...))
	return binary.BigEndian.Uint64(sum[:])
}

// countPrekeys counts the one-time keys of each kind that the device has.
func countPrekeys(index *storepb.PrekeyIndex) map[string]uint32 {
	counts := map[string]uint32{}
	for _, ref := range index.GetKeys() {
		n := counts[ref.GetKind()]
		if !ref.GetLastResort() {
			n++
		}
		counts[ref.GetKind()] = n // a kind with only a last-resort key is listed too
	}
	return counts
}

// addPrekeys adds keys to an index, and returns the new ones. It skips a key that is there, or was handed
// out, as a one-time key.
func addPrekeys(index *storepb.PrekeyIndex, keys []*storepb.Prekey) map[*storepb.PrekeyRef]*storepb.Prekey {
	added := map[*storepb.PrekeyRef]*storepb.Prekey{}
	for _, key := range keys {
		digest := prekeyDigest(key)
		same := func(ref *storepb.PrekeyRef) bool { return ref.GetDigest() == digest && !ref.GetLastResort() }
		if slices.Contains(index.GetUsed(), digest) || slices.ContainsFunc(index.GetKeys(), same) {
			continue
		}

		index.Keys = slices.DeleteFunc(index.Keys, func(ref *storepb.PrekeyRef) bool { return replaces(key, ref) })
		index.LastNumber++
		ref := &storepb.PrekeyRef{
			Number: index.GetLastNumber(), Kind: key.GetKind(), Id: key.GetId(),
			LastResort: key.GetLastResort(), Digest: digest,
		}
		index.Keys = append(index.Keys, ref)
		added[ref] = key
	}
	return added
}

// replaces reports whether a new key takes the place of a stored one. A one-time key replaces the one
// with its kind and id, and a last-resort key that of its kind.
func replaces(key *storepb.Prekey, old *storepb.PrekeyRef) bool {
	if old.GetKind() != key.GetKind() || old.GetLastResort() != key.GetLastResort() {
		return false
	}
	return key.GetLastResort() || old.GetId() == key.GetId()
}

// claimPrekeys hands out one key of each kind, and deletes those that are one-time keys.
func (f Directory) claimPrekeys(device uint32, asker string) (keys []*storepb.Prekey) {
	const window = uint64(limits.PrekeyWindow / time.Millisecond)
	now := f.user.Context().Now
	index := f.indexes.GetOrEmpty(table.DeviceKey(device))
	index.Claims = slices.DeleteFunc(index.Claims, func(c *storepb.PrekeyClaim) bool { return c.GetTime()+window <= now })

	var taken []string // kinds
	for _, ref := range choosePrekeys(index, mayTakeOneTimeKeys(index, asker)) {
		keys = append(keys, f.prekeys.GetOrEmpty(prekeyKey(device, ref)))
		if !ref.GetLastResort() {
			f.prekeys.Delete(prekeyKey(device, ref))
			index.Keys = slices.DeleteFunc(index.Keys, func(r *storepb.PrekeyRef) bool { return r == ref })
			index.Used = append(index.Used, ref.GetDigest())
			taken = append(taken, ref.GetKind())
		}
	}
	if taken == nil {
		return keys
	}

	index.Used = index.Used[max(0, len(index.Used)-limits.UsedPrekeys):]
	index.Claims = append(index.Claims, &storepb.PrekeyClaim{Asker: asker, Time: now})
	counts := countPrekeys(index)
	low := slices.ContainsFunc(taken, func(kind string) bool { return counts[kind] < limits.PrekeysLow })
	if low && !index.GetTold() {
		index.Told = true
		f.user.TellPrekeysLow(device)
		f.user.Schedule()
	}
	f.indexes.Set(table.DeviceKey(device), index)
	return keys
}

// mayTakeOneTimeKeys limits the recent claims of one asker and of all, so that nobody can drain a device's keys.
func mayTakeOneTimeKeys(index *storepb.PrekeyIndex, asker string) bool {
	own := 0
	for _, c := range index.GetClaims() {
		if c.GetAsker() == asker {
			own++
		}
	}
	return own < limits.PrekeyClaims && len(index.GetClaims()) < limits.PrekeyClaimsAll
}

// DiscardPrekeys treats every one-time key as handed out, and asks the devices for new ones.
func (f Directory) DiscardPrekeys() {
	var low []uint32
	for _, device := range f.user.Devices() {
		index := f.indexes.Get(table.DeviceKey(device))
		if index == nil {
			continue
		}
		index.Keys = slices.DeleteFunc(index.Keys, func(ref *storepb.PrekeyRef) bool {
			if !ref.GetLastResort() {
				index.Used = append(index.Used, ref.GetDigest())
				f.prekeys.Delete(prekeyKey(device, ref))
			}
			return !ref.GetLastResort()
		})
		index.Used, index.Told = index.Used[max(0, len(index.Used)-limits.UsedPrekeys):], true
		f.indexes.Set(table.DeviceKey(device), index)
		low = append(low, device)
	}
	if low != nil {
		f.user.TellPrekeysLow(low...)
	}
}
