package service

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// Inherited is a value that a node takes from its cluster.
type Inherited struct {
	Value string
	// Node is the number of the member that states it, or 0 if none does.
	Node uint16
	// Unstated means that no member has the value as its own.
	Unstated bool
}

// Inheritance is what a node takes from its cluster, by the setting's name.
type Inheritance map[string]Inherited

// Over returns a copy of the values, with the inherited ones in their place.
func (i Inheritance) Over(own Values) Values {
	all := Values{}
	maps.Copy(all, own)
	for name, inherited := range i {
		all[name] = inherited.Value
	}
	return all
}

// Inheritance returns what a member has inherited, and the limits that delete of the whole cluster.
func (c Cluster) Inheritance(id string) Inheritance {
	taken, n := Inheritance{}, c.node(id)
	for name, s := range n.Record {
		if rule, known := Settings[name]; !known || rule.Deletes {
			continue
		}
		source := c.node(s.From)
		if source.Stated[name] != s.Value {
			source = c.stater(name, s.Value)
		}
		taken[name] = Inherited{Value: s.Value, Node: source.Number, Unstated: source.ID == ""}
	}

	for name := range DefaultLimits {
		if limit := c.highest(name); limit.Value != "" && limit.Value != n.ownLimit(name) {
			taken[name] = limit
		}
	}
	return taken
}

// Offer returns what a new node without settings of its own inherits. Where the members differ, that is
// the safest value, or else the oldest member's. The default of a member that uses the setting counts.
// The settings of one feature all come from one member.
func (c Cluster) Offer() Record { return c.offerTo(nil) }

// offerTo is Offer for a node with these statements.
func (c Cluster) offerTo(stated Values) Record {
	offer := Record{}
	take := func(name string, from Cluster) {
		delete(offer, name)
		if best, found := from.choose(name); found && !c.isEnding(name) {
			offer[name] = best
		}
	}

	for name, rule := range c.inUse() {
		if !rule.Deletes {
			take(name, c)
		} else if limit := c.highest(name).Value; limit != "" {
			offer[name] = Source{Value: limit}
		} else if s, remembered := c.Remembered[name]; remembered {
			offer[name] = s
		}
	}

	for _, f := range features {
		model := Cluster{Nodes: c.model(f, cmp.Or(stated[f.main], offer[f.main].Value)), Remembered: c.Remembered}
		for _, name := range f.details {
			take(name, model)
		}
	}
	return offer
}

// choose returns the safest value of a setting, unless that is the default.
func (c Cluster) choose(name string) (best Source, found bool) {
	best, usedBy := c.safest(name), Settings[name].UsedBy
	hasDefault := func(n Node) bool { return n.Roles&usedBy != 0 && n.Stated != nil && isEmpty(n.value(name)) }
	defaultWins := slices.ContainsFunc(c.Nodes, hasDefault) && !saferThanDefault(name, best.Value)
	return best, best.Value != "" && !defaultWins
}

// inUse returns the limits that delete, and the other settings that the cluster has a value for.
func (c Cluster) inUse() map[string]Setting {
	rules := map[string]Setting{}
	add := func(names iter.Seq[string]) {
		for name := range names {
			if rule, known := Settings[name]; known {
				rules[name] = rule
			}
		}
	}

	add(maps.Keys(DefaultLimits))
	add(maps.Keys(c.Remembered))
	for i := range c.Nodes {
		add(maps.Keys(c.Nodes[i].Stated))
		add(maps.Keys(c.Nodes[i].Record))
	}
	return rules
}

// safest prefers a statement to an inherited value that is as safe, and a data node to a gateway.
func (c Cluster) safest(name string) (best Source) {
	consider := func(s Source) {
		if !isEmpty(s.Value) && (best.Value == "" || Safer(name, s.Value, best.Value)) {
			best = s
		}
	}

	for _, roles := range []Roles{Data, Gateway} {
		for _, n := range c.Nodes {
			if n.Roles&roles != 0 {
				consider(Source{n.Stated[name], n.ID})
			}
		}
	}
	for _, n := range c.Nodes {
		consider(n.Record[name])
	}
	consider(c.Remembered[name])
	return best
}

// isEnding reports whether a setting was taken out of the data nodes, and only gateways still have it.
// A rollout replaces those instead of restarting them, so they would pass it on for ever.
func (c Cluster) isEnding(name string) bool {
	withdrew := func(n Node) bool { return slices.Contains(n.Withdrawn, name) }
	return slices.ContainsFunc(c.Nodes, withdrew) && !c.anyHas(name, Data)
}

// inherits reports whether a node takes a value beside its statements. The need for a file outlasts its own copy.
func (n Node) inherits(name, value string) bool {
	own := n.Stated[name]
	return own == "" || name == backupKey || Settings[name].isFile && own == File && value == File
}
