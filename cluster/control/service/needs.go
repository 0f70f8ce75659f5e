package service

import (
	"slices"
	"strings"
)

// Need is a file that a node must have to do one kind of the service's work.
type Need struct {
	// File is the setting that names it, and For the setting that turns the work on.
	File, For string
}

func (n Need) String() string {
	if n.File == n.For {
		return n.File
	}
	return n.File + " (for " + n.For + ")"
}

// Needs is a list of them.
type Needs []Need

func (all Needs) String() string {
	var texts []string
	for _, n := range all {
		texts = append(texts, n.String())
	}
	return strings.Join(texts, ", ")
}

// Has reports whether the list names a file.
func (all Needs) Has(file string) bool {
	return slices.ContainsFunc(all, func(n Need) bool { return n.File == file })
}

// Stops reports whether the list has a file for the work that a setting turns on.
func (all Needs) Stops(setting string) bool {
	return slices.ContainsFunc(all, func(n Need) bool { return n.For == setting })
}

// Use says when nodes need a file: while the setting For is on, and the conditions hold.
type Use struct {
	Need
	By Roles
	If []Condition
}

// Condition compares the JSON of a setting with one text. Without a text, the setting must be on.
type Condition struct{ Setting, Is, IsNot, Has string }

func (c Condition) holds(inForce Values) bool {
	switch value := inForce[c.Setting]; {
	case c.Is != "":
		return value == c.Is
	case c.IsNot != "":
		return value != c.IsNot
	default:
		return !IsZero(value) && strings.Contains(value, c.Has)
	}
}

// Lacks returns the files that a node needs for the values in force, and does not state.
func Lacks(roles Roles, own, inForce Values) (lacking Needs) {
	fails := func(c Condition) bool { return !c.holds(inForce) }
	for _, use := range uses {
		if roles&use.By != 0 && own[use.File] != File && !IsZero(inForce[use.For]) && !slices.ContainsFunc(use.If, fails) {
			lacking = append(lacking, use.Need)
		}
	}
	return lacking
}

// Drill returns the values that keep a test copy with these settings from calling other services.
// It may still fetch an issuer's public keys, without which nobody could log in.
func Drill(inForce Values) Values {
	off := Values{}
	for _, name := range offInDrill {
		if !IsZero(inForce[name]) {
			off[name] = `""`
		}
	}
	if inForce["registration"] == `"webhook"` {
		off["registration"] = `"closed"`
	}
	return off
}
