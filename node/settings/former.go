package settings

// This file reads the names that `rookery config` printed up to release 0.8, because operators' files
// have them. No help, suggestion or output shows them.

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
