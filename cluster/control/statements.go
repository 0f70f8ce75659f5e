package control

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A member states the service's settings that it was started with. A statement ends when its node restarts
// without it. If its node is removed, the cluster remembers it until another node states that setting.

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

// statements counts the limits of a member of an older release as stated, since it cannot tell them from defaults.
func (m Member) statements() service.Values {
	if m.Stated == nil {
		return m.Limits.Values()
	}
	return m.Stated
}

// Statements returns those of all members but self, and then the remembered ones. The view may be nil.
func (v *View) Statements(self string) []service.Statement {
	if v == nil {
		return nil
	}
	return statementsOf(v.Members, v.settings, self)
}

func statementsOf(members []Member, settings *controlpb.Settings, self string) (all []service.Statement) {
	for _, m := range members {
		if m.Node != self {
			all = append(all, service.Statement{Node: m.Number, Values: m.statements()})
		}
	}

	remembered := service.Values{}
	for name, r := range settings.GetRemembered() {
		remembered[name] = r.GetValue()
	}
	return append(all, service.Statement{Values: remembered})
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

	inherited := service.Inherit(m.Stated, statementsOf(d.ordered(), d.settings, m.Node))
	if lacking := service.Lacks(m.ServiceRoles(), m.Stated, InForce(m.Stated, inherited, d.settings)); len(lacking) > 0 {
		return fmt.Errorf("%w: %v. Copy them from a member, and start the node with those settings", ErrLacking, lacking)
	}
	return nil
}

// peers is what the members other than one say about a setting.
type peers struct {
	stated    string // the safest value; empty if none states one
	silent    bool   // a data node states none
	withdrawn bool   // a data node has stopped stating it
}

func (s *state) peersOn(name, self string) (p peers) {
	for _, m := range s.members {
		if m.Node == self || m.State == Removed {
			continue
		}
		value := m.statements()[name]
		if value != "" && (p.stated == "" || service.Safer(name, value, p.stated)) {
			p.stated = value
		}
		p.silent = p.silent || value == "" && m.Has(RoleData)
		p.withdrawn = p.withdrawn || slices.Contains(m.withdrawn, name)
	}
	return p
}

// outlasts reports whether a limit that deletes stays although a node states another. So no join or
// removal lowers it for a data node that only inherits it.
func (p peers) outlasts(name, limit, other string) bool {
	return service.Settings[name].Deletes && p.silent && service.Safer(name, limit, other)
}

// holdDefaults remembers each default limit that a new node would lower.
func (d *draft) holdDefaults(m Member) {
	var longest Limits
	for _, other := range d.ordered() {
		longest = longest.Max(other.Limits)
	}

	d.remember(func(remembered map[string]*controlpb.Remembered) {
		for name, limit := range longest.Values() {
			p := d.peersOn(name, m.Node)
			isDefault := p.stated == "" && remembered[name] == nil
			if own, states := m.Stated[name]; states && isDefault && p.outlasts(name, limit, own) {
				remembered[name] = &controlpb.Remembered{Value: limit}
			}
		}
	})
}

// takeStatements ends the remembered values that a member's description replaces.
func (d *draft) takeStatements(m Member) {
	d.remember(func(remembered map[string]*controlpb.Remembered) {
		maps.DeleteFunc(remembered, func(name string, r *controlpb.Remembered) bool {
			own, states := m.Stated[name]
			return r.GetGateway() == m.Node || states && !d.peersOn(name, m.Node).outlasts(name, r.GetValue(), own)
		})
	})
}

// withdrawals returns the settings that a data node no longer states, and others still do.
func (s *state) withdrawals(was, m Member) (names []string) {
	for _, name := range slices.Concat(was.withdrawn, slices.Sorted(maps.Keys(was.Stated))) {
		if m.Has(RoleData) && m.Stated[name] == "" && s.peersOn(name, m.Node).stated != "" {
			names = append(names, name)
		}
	}
	return names
}

// keepStatements remembers what would otherwise end with a member's removal.
func (d *draft) keepStatements(m Member) {
	d.remember(func(remembered map[string]*controlpb.Remembered) {
		for name, value := range m.Stated {
			p := d.peersOn(name, m.Node)
			switch _, inheritable := service.Settings[name]; {
			case !inheritable, remembered[name] != nil:
			case p.stated != "" && !p.outlasts(name, value, p.stated):
			case !m.expired:
				remembered[name] = &controlpb.Remembered{Value: value}
			case !p.withdrawn: // or else this is a rollout without the setting, which replaces gateways instead of restarting them
				remembered[name] = &controlpb.Remembered{Value: value, Gateway: m.Node}
			}
		}
	})
}

// remember stores the next version of the settings if edit adds, replaces or deletes a value.
func (d *draft) remember(edit func(map[string]*controlpb.Remembered)) {
	remembered := map[string]*controlpb.Remembered{}
	maps.Copy(remembered, d.settings.GetRemembered())
	if edit(remembered); maps.Equal(remembered, d.settings.GetRemembered()) {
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
