package service

import "slices"

// feature is a setting and the details that make sense only with its value. With one member's webhook-url
// and another's webhook-users, a node would send messages to a receiver that they are not meant for.
type feature struct {
	main    string
	details []string // those that matter most come first
}

// model returns the one member, or none, from which a new node with this value of the main setting takes
// the details. Members with the same value come first, then the safest, then the oldest.
func (c Cluster) model(f feature, main string) []Node {
	candidates := slices.DeleteFunc(slices.Clone(c.Nodes), func(n Node) bool { return !f.concerns(n) })
	differs := func(n Node) bool { return n.value(f.main) != main }
	if alike := slices.DeleteFunc(slices.Clone(candidates), differs); !isEmpty(main) && len(alike) > 0 {
		candidates = alike
	}
	if len(candidates) == 0 {
		return nil
	}

	best := candidates[0]
	for _, n := range candidates[1:] {
		if f.safer(n, best) {
			best = n
		}
	}
	return []Node{best}
}

// concerns reports whether a member is known to use the feature's settings, or has one to pass on.
func (f feature) concerns(n Node) bool {
	has := func(name string) bool { return !isEmpty(n.value(name)) }
	return n.Stated != nil && n.Roles&Settings[f.main].UsedBy != 0 || slices.ContainsFunc(f.details, has)
}

// safer compares two members by the first detail in which one is safer.
func (f feature) safer(a, b Node) bool {
	for _, name := range f.details {
		ofA, ofB := orDefault(name, a.value(name)), orDefault(name, b.value(name))
		if Safer(name, ofA, ofB) || Safer(name, ofB, ofA) {
			return Safer(name, ofA, ofB)
		}
	}
	return false
}
