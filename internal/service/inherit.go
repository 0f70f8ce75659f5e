package service

import "maps"

// Statement is what one member states. With Node 0, it is what the cluster remembers of former members.
type Statement struct {
	Node   uint16
	Values Values
}

// Inherited is a value that a node takes from a Statement.
type Inherited struct {
	Value string
	Node  uint16
}

// Inheritance is what a node takes from its cluster, by the setting's name.
type Inheritance map[string]Inherited

// Inherit returns the values that a node takes from the others. Where they disagree, it takes the safer
// one, or else the first. It leaves out the settings of later versions.
func Inherit(own Values, others []Statement) Inheritance {
	taken := Inheritance{}
	for _, other := range others {
		for name, value := range other.Values {
			if _, known := Settings[name]; !known || keepsOwn(own, name, value) {
				continue
			}
			if best, found := taken[name]; !found || Safer(name, value, best.Value) {
				taken[name] = Inherited{value, other.Node}
			}
		}
	}
	return taken
}

// keepsOwn reports whether a node's statement wins over another's value. It does, unless that would
// delete more, or store backups without their key.
func keepsOwn(own Values, name, other string) bool {
	value, stated := own[name]
	saferHolds := Settings[name].Deletes || name == "backup-key-file"
	return stated && (!saferHolds || !Safer(name, other, value))
}

// Over returns a copy of the values, with the inherited ones in their place.
func (i Inheritance) Over(own Values) Values {
	all := Values{}
	maps.Copy(all, own)
	for name, inherited := range i {
		all[name] = inherited.Value
	}
	return all
}
