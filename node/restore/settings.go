package restore

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/redact"
)

// setup is how the old cluster was set up.
type setup struct {
	control.Setup
	level feature.Level
}

// inForce returns the values on a node of the new cluster that states none, unless that is a drill.
func (s *setup) inForce() service.Values {
	next, values := s.Next(s.level), service.Values{}
	for name, r := range next.GetRemembered() {
		values[name] = r.GetValue()
	}
	maps.Copy(values, next.GetValues())
	return values
}

// store gives the new cluster its settings. It follows the last row.
func (s *setup) store(to backup.Sink, drill bool) error {
	next := s.Next(s.level)
	next.Drill = drill

	key, value, err := control.SettingsRow(next)
	if err != nil {
		return err
	}
	return to.Row(placement.Control, key, value)
}

// calling lists the settings that call outside, as name=value.
func (s *setup) calling() (found []string) {
	values := s.inForce()
	for _, name := range slices.Sorted(maps.Keys(service.Drill(values))) {
		var text string
		if json.Unmarshal([]byte(values[name]), &text) == nil {
			name += "=" + redact.IfURL(text)
		}
		found = append(found, name)
	}
	return found
}

// report says what the new node must be given.
func (s *setup) report(out io.Writer, drill bool) {
	next := s.Next(s.level)
	isDefault := func(name string) bool { return next.GetRemembered()[name].GetValue() == service.DefaultLimits[name] }
	if names := slices.DeleteFunc(slices.Sorted(maps.Keys(next.GetRemembered())), isDefault); len(names) > 0 {
		fmt.Fprintf(out, "The data includes these settings of the old nodes: %s.\n", strings.Join(names, ", "))
	}
	if s.level < feature.Level10 {
		fmt.Fprintln(out, "WARNING: the data is from before feature level 10, so it lacks most settings of the old nodes, such as registration. "+
			"Set them on the new node.")
	}
	if next.GetDrill() && !drill {
		fmt.Fprintln(out, "WARNING: the data comes from a drill (a test restore). Without --drill, the restored cluster is a real cluster, not a test copy.")
	}

	values := s.inForce()
	if drill {
		maps.Copy(values, service.Drill(values))
	}
	if needs := service.Lacks(service.Data|service.Gateway, nil, values); len(needs) > 0 {
		fmt.Fprintf(out, "A backup does not include the files that the old nodes' settings refer to. Provide these on the new node: %v.\n", needs)
	}
}
