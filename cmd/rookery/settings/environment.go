package settings

import (
	"regexp"
	"slices"
	"strings"
)

const prefix = "ROOKERY_"

// Variable is the name of a setting in the environment.
func (s Setting) Variable() string { return variable(s.Name) }

func variable(name string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
}

// foreign lists variables with our prefix that are not node settings.
var foreign = []string{
	"ROOKERY_BIN",      // the binary, for scripts and tests that start one
	"ROOKERY_TORTURE",  // selects the long tests, some of which start a node
	"ROOKERY_PASSWORD", // for rookery chat
	"ROOKERY_INVITE",   // for rookery chat
}

// link matches the variables that Kubernetes and Docker inject for a service named rookery or
// rookery-something.
var link = regexp.MustCompile(`^ROOKERY(_[A-Z0-9_]+)?_(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$`)

// readEnvironment reads variables in the form of os.Environ.
func readEnvironment(environ []string, settings []Setting) ([]given, Faults) {
	table := map[string]Setting{}
	var names []string
	for _, s := range settings {
		for _, name := range s.names() {
			table[variable(name)] = s
			names = append(names, variable(name))
		}
	}
	var all []given
	var faults Faults
	for _, entry := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(name, prefix) || slices.Contains(foreign, name) {
			continue
		}
		s, known := table[name]
		switch {
		case known && s.kind.list:
			all = append(all, given{s, split(value), where{spelling: name}})
		case known:
			all = append(all, given{s, []string{value}, where{spelling: name}})
		case link.MatchString(name):
		default:
			faults = append(faults, Fault{text: unknown("unknown variable", name, names)})
		}
	}
	return all, faults
}
