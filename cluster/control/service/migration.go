package service

import (
	"maps"
	"slices"
)

// WithRecords gives each node the record of what it takes from the others below feature level 11. At level 10,
// that is every setting that it does not state, and no default counts. Before that, it is only the highest limits.
func (c Cluster) WithRecords() Cluster {
	safest := Record{}
	consider := func(name string, s Source) {
		_, known := Settings[name]
		if best, found := safest[name]; known && (!found || Safer(name, s.Value, best.Value)) {
			safest[name] = s
		}
	}
	for _, n := range c.Nodes {
		values := n.Stated
		if values == nil {
			values = n.Limits
		}
		for name, value := range values {
			consider(name, Source{value, n.ID})
		}
	}
	for name, s := range c.Remembered {
		consider(name, s)
	}

	c.Nodes, c.Remembered = slices.Clone(c.Nodes), nil
	for i, n := range c.Nodes {
		record := Record{}
		for name, s := range safest {
			switch {
			case isEmpty(s.Value), s.From == n.ID:
			case !Settings[name].Deletes:
				if n.inherits(name, s.Value) {
					record[name] = s
				}
			case s.Value != n.ownLimit(name) && (n.Stated[name] == "" || c.node(s.From).ID == ""):
				record[name] = Source{Value: s.Value}
			}
		}
		c.Nodes[i].Record = record
	}
	return c
}

// WithoutDefaultHistoryQuota drops the default of releases up to 0.8 from the records, into which every join
// has copied it. The value stays if a node states it.
func (c Cluster) WithoutDefaultHistoryQuota() Cluster {
	const name, formerDefault = "history-quota", "1073741824"
	if c.stater(name, formerDefault).ID != "" {
		return c
	}
	without := func(r Record) Record {
		if r[name].Value == formerDefault {
			r = maps.Clone(r)
			delete(r, name)
		}
		return r
	}

	c.Nodes, c.Remembered = slices.Clone(c.Nodes), without(c.Remembered)
	for i, n := range c.Nodes {
		c.Nodes[i].Record = without(n.Record)
	}
	return c
}
