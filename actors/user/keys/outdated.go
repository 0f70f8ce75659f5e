package keys

import (
	"encoding/hex"
	"slices"

	"github.com/rookery-im/rookery/actors/user/table"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// sdkIDBytes is how many bytes of a prekey the SDKs take for its id.
const sdkIDBytes = 12

// Outdated reports whether the SDK of release 0.2 has published a device's keys, and no later SDK since.
// That SDK sends plaintext to a user whose keys it cannot get, so the gateways refuse its sends.
//
// Later SDKs publish a version. Another implementation of the suite may leave the version out too,
// so the id of the last-resort key must also be one that the SDKs make. The manual asks that of nobody.
func (f Directory) Outdated(device uint32) bool {
	if id := f.Identity(device); id.GetSuite() != SDKSuite || id.GetRegistrationId() != 0 {
		return false
	}

	refs := f.indexes.Get(table.DeviceKey(device)).GetKeys()
	i := slices.IndexFunc(refs, (*storepb.PrekeyRef).GetLastResort)
	if i < 0 {
		return false
	}
	key := f.prekeys.Get(prekeyKey(device, refs[i])).GetKey()
	return len(key) >= sdkIDBytes && refs[i].GetId() == hex.EncodeToString(key[:sdkIDBytes])
}
