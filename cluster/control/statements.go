package control

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// maxStated is the size in bytes of one member's statements, which every view carries.
const maxStated = 256 << 10

// ErrLacking is the final refusal of a new node that could not do all of the service's work.
var ErrLacking = errors.New("it lacks files that the service needs")

// ServiceRoles returns the member's roles as a set.
func (m Member) ServiceRoles() (roles service.Roles) {
	if m.Has(RoleData) {
		roles |= service.Data
	}
	if m.Has(RoleGateway) {
		roles |= service.Gateway
	}
	return roles
}

// InForce returns a node's values, stated or inherited, with those for the whole cluster over them.
func InForce(own service.Values, inherited service.Inheritance, settings *controlpb.Settings) service.Values {
	values := inherited.Over(own)
	maps.Copy(values, settings.GetValues())
	if settings.GetDrill() {
		maps.Copy(values, service.Drill(values))
	}
	return values
}

// checkFiles refuses a new node that lacks a secret or another file.
func (d *draft) checkFiles(m Member) error {
	if m.Stated == nil {
		return nil
	}

	inherited := inheritance(d.ordered(), d.settings, d.level(), m)
	if lacking := service.Lacks(m.ServiceRoles(), m.Stated, InForce(m.Stated, inherited, d.settings)); len(lacking) > 0 {
		return fmt.Errorf("%w: %v. Copy them from a member, and start the node with those settings", ErrLacking, lacking)
	}
	return nil
}

// withdrawals returns the settings that a data node no longer states, and others still do.
func (s *state) withdrawals(was, m Member) (names []string) {
	for _, name := range slices.Concat(was.withdrawn, slices.Sorted(maps.Keys(was.Stated))) {
		if m.Has(RoleData) && m.Stated[name] == "" && s.statedByAnother(name, m.Node) {
			names = append(names, name)
		}
	}
	return names
}

// statedByAnother reports whether a member other than node states a setting. One that has described no
// settings yet states its limits.
func (s *state) statedByAnother(name, node string) bool {
	for _, m := range s.members {
		values := m.Stated
		if values == nil {
			values = m.Limits.Values()
		}
		if m.Node != node && m.State != Removed && values[name] != "" {
			return true
		}
	}
	return false
}

// remember stores the next version of the settings if edit adds, replaces or deletes a value.
func (d *draft) remember(edit func(map[string]*controlpb.Remembered)) {
	isSame := func(a, b *controlpb.Remembered) bool { return proto.Equal(a, b) }
	remembered := map[string]*controlpb.Remembered{}
	maps.Copy(remembered, d.settings.GetRemembered())
	if edit(remembered); maps.EqualFunc(remembered, d.settings.GetRemembered(), isSame) {
		return
	}

	next := &controlpb.Settings{}
	proto.Merge(next, d.settings)
	next.Version, next.Remembered = next.GetVersion()+1, remembered
	d.putSettings(next)
}

func statedProto(values service.Values) *controlpb.Stated {
	if values == nil {
		return nil
	}
	return &controlpb.Stated{Values: values}
}

// StatedOf decodes statements. The result is nil only if they are absent.
func StatedOf(p *controlpb.Stated) service.Values {
	if p != nil && p.GetValues() == nil {
		return service.Values{}
	}
	return p.GetValues()
}

// StatesAs reports whether two descriptions have the same statements.
func (m Member) StatesAs(other Member) bool {
	return (m.Stated == nil) == (other.Stated == nil) && maps.Equal(m.Stated, other.Stated)
}
