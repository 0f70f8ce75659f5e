package settings

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/service"
)

// comparedElsewhere lists the service's settings that the node reports in its own way.
var comparedElsewhere = []string{"backup-to", "backup-key-file", "history"}

// maxSharedValue is the longest value that is sent to other nodes as it is.
const maxSharedValue = 200

// Shared returns this node's values of the settings that `rookery ctl status` compares.
func (e *Effective) Shared() map[string]string {
	roles := control.Member{Roles: e.Config.Node.Place.Roles}.ServiceRoles()
	values := map[string]string{}
	for _, s := range Settings() {
		if service.Settings[s.Name].UsedBy&roles == 0 || slices.Contains(comparedElsewhere, s.Name) {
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
