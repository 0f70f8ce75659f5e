package service

import (
	"cmp"
	"maps"
	"slices"
)

// Node is a member of a cluster.
type Node struct {
	ID     string
	Number uint16
	Roles  Roles
	// Stated is nil if the cluster does not know the node's statements yet. Limits then has its own limits that delete.
	Stated, Limits Values
	// Withdrawn are the settings that a data node has stopped stating while others still state them.
	Withdrawn []string
	Record    Record
}

// Record is what a node has inherited, by the setting's name.
type Record map[string]Source

// Source is an inherited value, and the id of the node that it was copied from. That may have left, or be empty.
type Source struct{ Value, From string }

// Cluster is the state on which the rules work. Its methods return changed copies.
type Cluster struct {
	Nodes []Node
	// Set has the values for the whole cluster.
	Set Values
	// Remembered waits for a new node: the first of a restored cluster, or the next gateway when none is left.
	Remembered Record
}

// Join adds a node that inherits.
func (c Cluster) Join(n Node) Cluster {
	n.Record = c.offerTo(n.Stated)
	maps.DeleteFunc(n.Record, func(name string, s Source) bool {
		own := n.Stated[name]
		if !Settings[name].Deletes {
			return !n.inherits(name, s.Value) || s.From == "" && s.Value == own
		}
		lowersRestoredLimit := len(c.Nodes) == 0 && Safer(name, s.Value, own)
		return s.Value == n.ownLimit(name) || own != "" && !lowersRestoredLimit
	})
	return c.replace(n.ID, n)
}

// Restart takes a node's new description. The node may be a gateway that returns.
func (c Cluster) Restart(was, n Node) Cluster {
	n.Record = Record{}
	for name, s := range was.Record {
		keeps := n.inherits(name, s.Value)
		if Settings[name].Deletes {
			keeps = n.Stated[name] == was.Stated[name]
		}
		if keeps {
			n.Record[name] = s
		}
	}

	// A node that loses its key while another has one keeps the need for it. Its backups would otherwise not be encrypted.
	lostKey := was.Stated[backupKey] == File && n.Stated[backupKey] != File
	anotherHasKey := func(other Node) bool { return other.ID != n.ID && other.Stated[backupKey] == File }
	if lostKey && slices.ContainsFunc(c.Nodes, anotherHasKey) {
		n.Record[backupKey] = Source{File, n.ID}
	}
	return c.replace(n.ID, n)
}

// Remove takes a node out. The others keep what they have inherited from it.
func (c Cluster) Remove(id string) Cluster {
	next, gone := c.replace(id), c.node(id)
	if gone.Roles&Gateway == 0 || next.hasGateway() {
		return next
	}

	// The next gateway must not be more open than the last.
	next.Remembered = Record{}
	for name, s := range c.Offer() {
		if Settings[name].UsedBy&Gateway != 0 && saferThanDefault(name, s.Value) && !next.anyHas(name, Data) {
			next.Remembered[name] = s
		}
	}
	return next
}

// Forget ends the inherited values of a setting on every node.
func (c Cluster) Forget(name string) Cluster {
	c.Nodes = slices.Clone(c.Nodes)
	for i, n := range c.Nodes {
		if _, inherits := n.Record[name]; inherits {
			c.Nodes[i].Record = maps.Clone(n.Record)
			delete(c.Nodes[i].Record, name)
		}
	}
	return c
}

// Differs reports whether the nodes that use a setting are known to have different values in force.
func (c Cluster) Differs(name string) bool {
	values := map[string]bool{}
	for _, n := range c.Nodes {
		if n.Stated == nil || n.Roles&Settings[name].UsedBy == 0 {
			continue
		}
		value := cmp.Or(c.Set[name], n.value(name))
		if isEmpty(value) {
			value = ""
		}
		values[value] = true
	}
	return len(values) > 1
}

// replace puts a node's new description, or none, in the place of the old one, and keeps the limits that delete.
func (c Cluster) replace(id string, with ...Node) Cluster {
	next := c
	next.Nodes = append(slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return n.ID == id }), with...)
	slices.SortFunc(next.Nodes, func(a, b Node) int { return cmp.Compare(a.Number, b.Number) })

	for i, n := range next.Nodes {
		next.Nodes[i].Record = Record{}
		maps.Copy(next.Nodes[i].Record, n.Record)
		next.Nodes[i].Withdrawn = slices.DeleteFunc(slices.Clone(n.Withdrawn), func(name string) bool { return !next.anyHas(name, Data|Gateway) })
	}
	for name := range DefaultLimits {
		next.holdLimit(name, c, id)
	}
	if len(c.Nodes) == 0 || next.hasGateway() {
		next.Remembered = nil
	}
	return next
}

func (c Cluster) node(id string) Node {
	if i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return c.Nodes[i]
	}
	return Node{}
}

func (c Cluster) hasGateway() bool {
	return slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Roles&Gateway != 0 })
}

// anyHas reports whether a node with one of the roles states or inherits a setting.
func (c Cluster) anyHas(name string, roles Roles) bool {
	return slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Roles&roles != 0 && !isEmpty(n.value(name)) })
}

// stater returns the oldest node that states a value, or the zero Node.
func (c Cluster) stater(name, value string) Node {
	for _, n := range c.Nodes {
		if n.Stated[name] == value {
			return n
		}
	}
	return Node{}
}

func (n Node) value(name string) string { return cmp.Or(n.Stated[name], n.Record[name].Value) }
