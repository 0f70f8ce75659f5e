package restore

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/redact"
	"github.com/rookery-im/rookery/internal/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// setup is how the old cluster was set up.
type setup struct {
	control.Setup
	level feature.Level
}

// defaultLimits were no statements, although the members of an older release recorded them.
var defaultLimits = control.Limits{
	TimeToLive: limits.TimeToLive, MailboxEntries: limits.MailboxEntries, MailboxBytes: limits.MailboxBytes, WebhookQueueBytes: limits.WebhookQueue,
}.Values()

// remembered returns what the new cluster keeps of the members' statements.
func (s *setup) remembered() service.Inheritance {
	all := s.Inheritance()
	maps.DeleteFunc(all, func(name string, i service.Inherited) bool { return i.Value == defaultLimits[name] })
	return all
}

// inForce returns the values on a node of the new cluster that states none, unless that is a drill.
func (s *setup) inForce() service.Values {
	values := s.remembered().Over(nil)
	maps.Copy(values, s.Settings().GetValues())
	return values
}

// store gives the new cluster its settings. It follows the last row.
func (s *setup) store(to backup.Sink, drill bool) error {
	next := proto.CloneOf(s.Settings())
	next.Version, next.Drill, next.Remembered = next.GetVersion()+1, drill, map[string]*controlpb.Remembered{}
	for name, inherited := range s.remembered() {
		next.Remembered[name] = &controlpb.Remembered{Value: inherited.Value}
	}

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
	if names := slices.Sorted(maps.Keys(s.remembered())); len(names) > 0 {
		fmt.Fprintf(out, "The data remembers these settings of the old nodes: %s.\n", strings.Join(names, ", "))
	}
	if s.level < feature.StatedSettings {
		fmt.Fprintln(out, "WARNING: the data is from before feature level 10, so it lacks most settings of the old nodes, such as registration. "+
			"Give them to the new node.")
	}
	if s.Settings().GetDrill() && !drill {
		fmt.Fprintln(out, "WARNING: the data is that of a drill. Without --drill, a cluster with it is a real one.")
	}

	values := s.inForce()
	if drill {
		maps.Copy(values, service.Drill(values))
	}
	if needs := service.Lacks(service.Data|service.Gateway, nil, values); len(needs) > 0 {
		fmt.Fprintf(out, "A backup holds no files of the old nodes. Give the new node these: %v.\n", needs)
	}
}
