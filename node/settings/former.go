package settings

import (
	"slices"
	"strings"
)

// This file reads what `rookery config` printed up to release 0.8, because operators' files have that.
// No help, suggestion or output shows the former names.

// heapFloor has no effect.
const heapFloor = "heap-floor"

// byName returns the settings under every name that is accepted.
func byName(settings []Setting) map[string]Setting {
	table := map[string]Setting{heapFloor: {Name: heapFloor, kind: text(func(*Config) *string { return new(string) }, "a size")}}
	for _, s := range settings {
		table[s.Name] = s
		if s.formerName != "" {
			table[s.formerName] = s
		}
	}
	return table
}

// formerDefaults has the defaults of release 0.8 that have changed, each with a word that only today's comment has.
var formerDefaults = map[string]struct{ value, newWord string }{
	"registration":  {"open", "loopback"},
	"history-quota": {"1GiB", "unlimited"},
}

// isFormerDefault reports whether a file has a value only because release 0.8 printed that as the default.
// The same value below today's comment is the operator's own.
func isFormerDefault(s Setting, texts []string, comment string) bool {
	former, hasChanged := formerDefaults[s.Name]
	return hasChanged && slices.Equal(texts, []string{former.value}) && marksDefault(comment) && !strings.Contains(comment, former.newWord)
}
