package status

import (
	"maps"
	"slices"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/redact"
)

// SettingDifference is a setting that should be the same on all nodes, and is not.
type SettingDifference struct {
	Setting string         `json:"setting"`
	Values  []SettingValue `json:"values"`
}

// SettingValue is one value of a setting, with the numbers of the nodes that have it.
type SettingValue struct {
	Value string   `json:"value"`
	Nodes []uint16 `json:"nodes"`
}

// settingDifferences compares each setting among the nodes that report it. A node leaves out the
// settings that its roles do not use, or that its version does not have.
func (rs Reports) settingDifferences(v *control.View) (differences []SettingDifference) {
	values := map[string][]SettingValue{}
	for _, m := range v.Members {
		for name, value := range rs[m.Node].GetSettings() {
			at := slices.IndexFunc(values[name], func(s SettingValue) bool { return s.Value == value })
			if at < 0 {
				at = len(values[name])
				values[name] = append(values[name], SettingValue{Value: value})
			}
			values[name][at].Nodes = append(values[name][at].Nodes, m.Number)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if len(values[name]) > 1 {
			for i, s := range values[name] {
				values[name][i].Value = redact.IfURL(s.Value)
			}
			differences = append(differences, SettingDifference{name, values[name]})
		}
	}
	return differences
}
