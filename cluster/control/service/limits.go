package service

import (
	"cmp"
	"strconv"
	"strings"
)

// Any data node may lead any shard, so a limit that deletes is the same on all: the highest that one
// of them has. It falls only by a confirmed command, or when each of them has been restarted and states a
// lower one. Until then, the nodes hold it in their records.

func number(n int64) string { return strconv.FormatInt(n, 10) }

// ownLimit returns the limit that a node was started with, or "" if that is unknown.
func (n Node) ownLimit(name string) string {
	if n.Stated == nil {
		return n.Limits[name]
	}
	return cmp.Or(n.Stated[name], n.Limits[name], DefaultLimits[name])
}

// limit returns the limit that a node stands for, or "" if it deletes nothing by that setting.
func (c Cluster) limit(n Node, name string) string {
	if n.Roles&Data == 0 {
		return ""
	}
	if strings.HasPrefix(name, "backup-") && n.Stated != nil && isEmpty(cmp.Or(c.Set["backup-to"], n.value("backup-to"))) {
		return ""
	}
	if held := n.Record[name].Value; held != "" && !Safer(name, n.Stated[name], held) {
		return held
	}
	return n.ownLimit(name)
}

// Limit returns a limit that deletes as it is in force, or "" if no node is known to delete by it.
func (c Cluster) Limit(name string) string { return cmp.Or(c.Set[name], c.highest(name).Value) }

// highest returns the limit in force, unless one is set for the whole cluster.
func (c Cluster) highest(name string) (highest Inherited) {
	for _, n := range c.Nodes {
		limit := c.limit(n, name)
		if Safer(name, limit, highest.Value) {
			highest = Inherited{Value: limit, Unstated: true}
		}
		if highest.Unstated && limit == highest.Value && limit == n.ownLimit(name) {
			highest.Node, highest.Unstated = n.Number, false
		}
	}
	return highest
}

// holdLimit changes the records in place, after the node changed has started or left.
func (c Cluster) holdLimit(name string, was Cluster, changed string) {
	before, limit := was.highest(name).Value, c.highest(name).Value
	counted, counts := was.limit(was.node(changed), name) != "", c.limit(c.node(changed), name) != ""
	falls := Safer(name, before, limit)
	leavesWithIt := falls && counted && !counts
	if falls {
		limit = before
	}

	for _, n := range c.Nodes {
		own, holds := c.limit(n, name), leavesWithIt || n.Stated[name] == ""
		switch {
		case own == "":
			delete(n.Record, name)
		case !holds || !Safer(name, limit, own):
		case limit == n.ownLimit(name):
			delete(n.Record, name)
		default:
			n.Record[name] = Source{Value: limit}
		}
	}
}
