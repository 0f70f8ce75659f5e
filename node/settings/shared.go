package settings

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// maxSharedValue is the longest value that is sent to other nodes as it is.
const maxSharedValue = 200

// Shared returns this node's values of the settings that `rookery ctl status` compares.
func (e *Effective) Shared() map[string]string {
	roles := e.Config.Place.serviceRoles()
	values := map[string]string{}
	for _, s := range Settings() {
		if s.usedBy&roles == 0 || s.isComparedApart {
			continue
		}
		value := strings.Join(slices.Compact(slices.Sorted(slices.Values(s.inForce(&e.Config)))), ",")
		switch {
		case s.kind.path && value != "" && !strings.Contains(value, "://"):
			value = "a file" // each machine may keep it elsewhere
		case len(value) > maxSharedValue || strings.ContainsAny(value, "@?"): // a URL may hold a password
			value = fmt.Sprintf("sha256:%.4x", sha256.Sum256([]byte(value)))
		}
		values[s.Name] = strings.ToValidUTF8(value, "?") // protobuf encodes nothing else
	}
	return values
}
