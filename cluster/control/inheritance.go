package control

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// This file keeps the members' rows by the rules of package service.

// Inheritance returns what a node takes from its cluster under these settings. The view may be nil, and may
// have an earlier description of the node, or none.
func (v *View) Inheritance(self Member, settings *controlpb.Settings) service.Inheritance {
	if v == nil {
		return nil
	}
	return inheritance(v.Members, settings, v.Level, self)
}

// Limit returns the cluster's value of a limit that deletes under these settings; see service.Cluster.Limit.
func (v *View) Limit(name string, settings *controlpb.Settings) string {
	return serviceCluster(v.Members, settings, v.Level).Forget(settings.GetForget()).Limit(name)
}

// Differs reports whether the members differ in a setting under these settings; see service.Cluster.Differs.
func (v *View) Differs(name string, settings *controlpb.Settings) bool {
	return serviceCluster(v.Members, settings, v.Level).Differs(name)
}

// Copy is a value that a member has inherited, and the one that the member states, which may be empty.
type Copy struct {
	Number        uint16
	Value, Stated string
}

// Copies returns the members' inherited values of a setting.
func (v *View) Copies(name string) (copies []Copy) {
	for _, m := range v.Members {
		if value := m.inherited[name].Value; value != "" {
			copies = append(copies, Copy{m.Number, value, m.Stated[name]})
		}
	}
	return copies
}

// AgreedHistory returns the part of a node's own history that may hold for the whole cluster: the shortest
// that a data node states or has inherited. A gateway has no say. The view may be nil.
func (v *View) AgreedHistory(self Member, own time.Duration) time.Duration {
	if v == nil {
		return own
	}
	if !self.Has(RoleData) {
		return 0
	}

	for _, m := range v.Members {
		if m.Has(RoleData) && m.Node != self.Node {
			other, _ := strconv.ParseInt(cmp.Or(m.Stated["history"], m.inherited["history"].Value), 10, 64) // none is off
			own = min(own, time.Duration(other))
		}
	}
	return own
}

func inheritance(members []Member, settings *controlpb.Settings, level feature.Level, self Member) service.Inheritance {
	at := slices.IndexFunc(members, func(m Member) bool { return m.Node == self.Node })
	c := serviceCluster(members, settings, level)
	if at < 0 {
		c = c.Join(self.serviceNode())
	} else if was := members[at]; !was.startedAs(self) {
		self.Number = was.Number
		c = c.Restart(was.serviceNode(), self.serviceNode())
	}
	return c.Forget(settings.GetForget()).Inheritance(self.Node)
}

func serviceCluster(members []Member, settings *controlpb.Settings, level feature.Level) service.Cluster {
	c := service.Cluster{Set: settings.GetValues(), Remembered: service.Record{}}
	for _, m := range members {
		c.Nodes = append(c.Nodes, m.serviceNode())
	}
	for name, r := range settings.GetRemembered() {
		c.Remembered[name] = service.Source{Value: r.GetValue(), From: r.GetGateway()}
	}

	if level < feature.Level11 { // rows from before the migration, or in a backup
		c = c.WithRecords()
	}
	if level < feature.Level13 {
		c = c.WithoutDefaultHistoryQuota()
	}
	return c
}

func (m Member) serviceNode() service.Node {
	return service.Node{
		ID: m.Node, Number: m.Number, Roles: m.ServiceRoles(),
		Stated: m.Stated, Limits: m.Limits.Values(), Withdrawn: m.withdrawn, Record: m.inherited,
	}
}

// startedAs reports whether two descriptions are the same to package service.
func (m Member) startedAs(other Member) bool {
	return m.StatesAs(other) && m.Limits == other.Limits && slices.Equal(m.Roles, other.Roles)
}

// applyInheritance stores what a member's new row changes in the others, and returns that row with its record.
func (d *draft) applyInheritance(m Member) Member {
	was, known := d.members[m.Node]
	wasMember, isMember := known && was.State != Removed, m.State != Removed
	cluster := func() service.Cluster { return serviceCluster(d.ordered(), d.settings, d.level()) }

	var next service.Cluster
	switch {
	case m.Stated == nil && was.Stated == nil && m.Limits == Limits{}: // it has described no settings yet
		return m.withoutSettingsIfGone()
	case wasMember && !isMember:
		next = cluster().Remove(m.Node)
	case !wasMember && isMember && was.Stated == nil: // it is new, or a gateway that left at an earlier level
		next = cluster().Join(m.serviceNode())
	case isMember && (!wasMember || !was.startedAs(m)):
		next = cluster().Restart(was.serviceNode(), m.serviceNode())
	default:
		return m.withoutSettingsIfGone()
	}

	if i := slices.IndexFunc(next.Nodes, func(n service.Node) bool { return n.ID == m.Node }); i >= 0 {
		m = m.withRecordOf(next.Nodes[i])
		next.Nodes = slices.Delete(next.Nodes, i, i+1)
	}
	d.storeRecords(next)
	return m.withoutSettingsIfGone()
}

func (m Member) withoutSettingsIfGone() Member {
	if m.State == Removed && !m.expired {
		m.Stated, m.withdrawn, m.inherited = nil, nil, nil
	}
	return m
}

func (m Member) withRecordOf(n service.Node) Member {
	if m.withdrawn, m.inherited = n.Withdrawn, n.Record; len(n.Record) == 0 {
		m.inherited = nil
	}
	return m
}

// storeRecords writes the rows that differ from the cluster.
func (d *draft) storeRecords(c service.Cluster) {
	for _, n := range c.Nodes {
		if m := d.members[n.ID]; !maps.Equal(m.inherited, n.Record) || !slices.Equal(m.withdrawn, n.Withdrawn) {
			d.storeMember(m.withRecordOf(n))
		}
	}
	d.remember(func(remembered map[string]*controlpb.Remembered) {
		clear(remembered)
		for name, s := range c.Remembered {
			remembered[name] = &controlpb.Remembered{Value: s.Value, Gateway: s.From}
		}
	})
}

// forget carries out Settings.Forget, also for the gateways that may return. It returns the settings to store.
func (d *draft) forget(next *controlpb.Settings) *controlpb.Settings {
	name := next.GetForget()
	if name == "" {
		return next
	}

	c := serviceCluster(d.ordered(), d.settings, d.level())
	for _, id := range slices.Sorted(maps.Keys(d.members)) {
		if m := d.members[id]; m.expired && m.inherited != nil {
			c.Nodes = append(c.Nodes, service.Node{ID: id, Record: m.inherited})
		}
	}
	d.storeRecords(c.Forget(name))

	next = proto.CloneOf(next)
	next.Forget = ""
	return next
}

func recordProto(record service.Record) map[string]*controlpb.Inherited {
	if len(record) == 0 {
		return nil
	}
	p := map[string]*controlpb.Inherited{}
	for name, s := range record {
		p[name] = &controlpb.Inherited{Value: s.Value, From: s.From}
	}
	return p
}

func recordOf(p map[string]*controlpb.Inherited) service.Record {
	if len(p) == 0 {
		return nil
	}
	record := service.Record{}
	for name, i := range p {
		record[name] = service.Source{Value: i.GetValue(), From: i.GetFrom()}
	}
	return record
}
