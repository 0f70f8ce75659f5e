package control

import (
	"maps"
	"slices"

	"github.com/rookery-im/rookery/internal/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// This file serves only a cluster at feature level 10, whose nodes may run release 0.5. There the members
// have no records. The cluster remembers a removed node's statement until another node states that setting.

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
		value := m.Stated[name]
		if m.Stated == nil {
			value = m.Limits.Values()[name]
		}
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
	inUse := service.Values{}
	for _, other := range d.ordered() {
		maps.Copy(inUse, other.Limits.Values())
	}

	d.remember(func(remembered map[string]*controlpb.Remembered) {
		for name, limit := range inUse {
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
