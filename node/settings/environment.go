package settings

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/plaintext"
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
	"ROOKERY_ADMIN_CA", // for rookery ctl and bench
	"ROOKERY_INVITE",   // for rookery chat
	"ROOKERY_LIBRARY",  // for the SDKs that load librookery
	"ROOKERY_URL",      // for the examples
}

// link matches the variables that Kubernetes and Docker inject for a service named rookery or
// rookery-something.
var link = regexp.MustCompile(`^ROOKERY(_[A-Z0-9_]+)?_(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT(_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)?)$`)

// environment is what the variables say.
type environment struct {
	given   []given
	unknown Faults   // variables that can only be mistakes
	doubts  []string // variables that another program may have set
}

// readEnvironment reads variables in the form of os.Environ.
func readEnvironment(environ []string, settings []Setting) (env environment) {
	table := map[string]Setting{}
	for name, s := range byName(settings) {
		table[variable(name)] = s
	}
	var names []string
	for _, s := range settings {
		names = append(names, s.Variable())
	}
	for _, entry := range slices.Sorted(slices.Values(environ)) {
		name, value, _ := strings.Cut(entry, "=")
		s, known := table[name]
		switch {
		case known && s.kind.list:
			env.given = append(env.given, given{s, split(value), where{spelling: name}})
		case known:
			env.given = append(env.given, given{s, []string{value}, where{spelling: name}})
		case slices.Contains(foreign, name):
		case link.MatchString(name):
			// A link's _PORT is a URL such as tcp://10.0.0.1:80.
			if strings.HasSuffix(name, "_PORT") && !injectedPort.MatchString(name) && !strings.Contains(value, "://") {
				env.doubts = append(env.doubts, "unknown variable "+name+addressHint(name, table))
			}
		case strings.HasPrefix(name, prefix):
			text := unknown("unknown variable", name, names)
			if strings.HasSuffix(name, "_HOST") {
				text = "unknown variable " + printed(name) + addressHint(name, table)
			}
			env.unknown = append(env.unknown, LoadFault{text: text})
		case table[strings.ToUpper(plaintext.Trim(name))].Name != "": // in lower case, or behind a byte order mark
			env.doubts = append(env.doubts, unknown("unknown variable", name, names))
		}
	}
	return env
}

// injectedPort matches the variables of a link that hold a bare port number.
var injectedPort = regexp.MustCompile(`_(SERVICE|TCP|UDP|SCTP)_PORT$|_SERVICE_PORT_`)

// addressHint names the setting that a variable such as ROOKERY_PORT or ROOKERY_ADMIN_HOST
// was meant for.
func addressHint(name string, table map[string]Setting) string {
	meant := name[:strings.LastIndexByte(name, '_')]
	if _, known := table[meant]; !known {
		meant = variable("listen")
	}
	return "; did you mean " + meant + ", which takes host:port?"
}
