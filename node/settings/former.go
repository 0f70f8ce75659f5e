package settings

import (
	"slices"
	"strings"
)

// This file reads what `rookery config` printed up to release 0.8, because operators' files have that.
// No help, suggestion or output shows the former names.

// formerNames maps a setting's name to the one that it had before.
var formerNames = map[string]string{"accept-rate": "newcomers", "failures-per-address": "fruitless-per-address"}

// heapFloor has no effect.
const heapFloor = "heap-floor"

// byName returns the settings under every name that is accepted.
func byName(settings []Setting) map[string]Setting {
	table := map[string]Setting{heapFloor: {Name: heapFloor, kind: text(func(*Config) *string { return new(string) }, "a size")}}
	for _, s := range settings {
		table[s.Name] = s
		if former := formerNames[s.Name]; former != "" {
			table[former] = s
		}
	}
	return table
}

// isFormerDefault reports whether a file has "registration: open" only because that was printed as the default.
// Today's comment above the setting mentions loopback, so "open" below such a comment is the operator's own.
func isFormerDefault(s Setting, texts []string, comment string) bool {
	return s.Name == "registration" && slices.Equal(texts, []string{"open"}) && marksDefault(comment) && !strings.Contains(comment, "loopback")
}
