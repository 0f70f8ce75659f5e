package status

import (
	"fmt"
	"maps"
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
)

// ShortZone is a zone whose nodes cannot hold all the replicas that belong there.
type ShortZone struct {
	Zone string `json:"zone"`
	// Nodes counts its ready data nodes.
	Nodes int `json:"nodes"`
	// Groups counts the Raft groups that are placed twice in another zone instead.
	Groups int `json:"groups"`
}

func (z ShortZone) problem() string {
	return fmt.Sprintf("zone %q: it has too few nodes (%d ready), so the loss of another zone could stop %s. Start or add data nodes there.",
		z.Zone, z.Nodes, count(z.Groups))
}

// shortZones reads them from the placement, which repeats a zone only if no other has room.
func shortZones(v *control.View) (short []ShortZone) {
	ready, lacking := map[string]int{}, map[string]int{}
	for _, m := range v.Members {
		if m.Has(control.RoleData) && (m.State == control.Ready || m.State == control.Lost) {
			lacking[m.Zone] = 0
			if m.State == control.Ready {
				ready[m.Zone]++
			}
		}
	}
	for _, replicas := range v.Replicas {
		used := map[string]bool{}
		for _, number := range replicas {
			m, _ := v.Member(number)
			used[m.Zone] = true
		}
		if len(used) == len(replicas) {
			continue
		}
		for zone := range lacking {
			if !used[zone] {
				lacking[zone]++
			}
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(lacking)) {
		if lacking[zone] > 0 {
			short = append(short, ShortZone{zone, ready[zone], lacking[zone]})
		}
	}
	return short
}
