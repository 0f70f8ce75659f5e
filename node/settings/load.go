package settings

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
)

// Effective is a configuration and the source of each value.
type Effective struct {
	Config Config
	// Warnings describes input that may not do what the operator meant.
	Warnings []string

	args     []string
	texts    map[string][]string // of the given settings
	from     map[string]where
	switches map[string]bool
	fitted   map[string]bool // the defaults that FitMemory has lowered
	faults   error           // that LoadPartly has returned
	isParsed bool            // the faults lie only in the combination of the values, or in the files that they name
}

// Load reads flags, environment and file, in that order of precedence. The error is Faults, or
// flag.ErrHelp if the arguments ask for help.
func Load(args, environ []string, switches ...Switch) (*Effective, error) {
	e, err := LoadPartly(args, environ, switches...)
	if err != nil {
		return nil, err
	}
	return e, nil
}

// LoadPartly is Load, but with Faults it also returns the values that it could read, such as the log's format.
func LoadPartly(args, environ []string, switches ...Switch) (*Effective, error) {
	settings := Settings()
	cli := readFlags(args, settings, switches)
	if cli.help {
		return nil, flag.ErrHelp
	}
	env := readEnvironment(environ, settings)
	l := loader{bad: map[string]bool{}, Effective: Effective{
		Config: Default(), Warnings: env.doubts, args: args, texts: map[string][]string{}, from: map[string]where{}, switches: cli.switches,
	}}
	// Apply the file first and the flags last, so that each overrides the previous source. Report
	// errors in the opposite order.
	var file []given
	var fileFaults Faults
	if from := chosen("config", env.given, cli.given); from != nil {
		if texts, _, err := from.tidy(); err == nil && texts[0] != "" { // take reports the error
			file, fileFaults = readFile(given{from.setting, texts, from.where}, settings)
		}
	}
	fileFaults = append(fileFaults, l.take(file)...)
	slices.SortStableFunc(fileFaults, func(a, b LoadFault) int { return a.line - b.line })
	faults := l.take(env.given)
	cliFaults := append(cli.faults, l.take(cli.given)...)
	all := slices.Concat(cliFaults, env.unknown, faults, fileFaults)
	for _, f := range all {
		for _, name := range f.Settings {
			l.bad[name] = true
		}
	}
	l.warnOfPrintedDefaults()
	l.isParsed = len(all) == 0
	if all = append(all, l.validate()...); len(all) > 0 {
		l.faults = all
	}
	return &l.Effective, l.faults
}

// chosen returns the last value of a setting in the sources.
func chosen(name string, sources ...[]given) *given {
	var last *given
	for _, source := range sources {
		for i := range source {
			if source[i].setting.Name == name {
				last = &source[i]
			}
		}
	}
	return last
}

type loader struct {
	Effective
	bad map[string]bool // settings that already have an error
}

// take applies the values of one source. A setting's name and its former one must agree within a source; between
// sources the usual precedence applies.
func (l *loader) take(values []given) Faults {
	var faults Faults
	seen := map[string]bool{}
	for _, g := range values {
		if g.setting.Name == heapFloor && !g.where.printedDefault {
			l.Warnings = append(l.Warnings, g.where.String()+" has no effect; remove it. To trade memory for CPU, use Go's GOGC and GOMEMLIMIT")
		}
		name, before := g.setting.Name, lines(g.setting, &l.Config)
		texts, warning, err := g.tidy()
		if warning != "" {
			l.Warnings = append(l.Warnings, warning)
		}
		if err == nil {
			err = cmp.Or(checkFormerDefault(g), g.setting.readWhole(&l.Config, texts))
		}
		for _, one := range each(err) {
			faults = append(faults, LoadFault{[]string{name}, g.where.String() + ": " + one.Error(), g.where.line})
		}
		if err != nil {
			continue
		}
		if other, now := l.from[name], lines(g.setting, &l.Config); seen[name] && other.spelling != g.where.spelling && now != before {
			text := fmt.Sprintf("%s: %s conflicts with %s for %s, another name of the same setting; remove one of them", g.where, now, before, other.spelling)
			faults = append(faults, LoadFault{[]string{name}, text, g.where.line})
		}
		l.from[name], l.texts[name], seen[name] = g.where, texts, true
	}
	return faults
}

// validate checks the combination of settings and the files that they name. It skips settings that
// already have an error, because those still hold a lower source's value.
func (l *loader) validate() Faults {
	faults := l.checkEmptyToken()
	for _, err := range each(errors.Join(l.Config.Node.Validate(), l.Config.Node.Look())) {
		var f *Fault
		if !errors.As(err, &f) {
			if len(l.bad) == 0 {
				faults = append(faults, LoadFault{text: err.Error()})
			}
			continue
		}
		if names, ok := l.spelled(f.Settings); ok {
			faults = append(faults, LoadFault{Settings: f.Settings, text: names + ": " + f.Problem})
		}
	}
	return faults
}

// spelled lists settings in the operator's spelling. It returns false if one already has an error.
func (l *loader) spelled(settings []string) (string, bool) {
	var names []string
	for _, s := range settings {
		if l.bad[s] {
			return "", false
		}
		w, given := l.from[s]
		if !given {
			w = where{spelling: s + " (default)"}
		}
		names = append(names, w.String())
	}
	return strings.Join(names, ", "), true
}

// each splits the result of errors.Join.
func each(err error) []error {
	if err == nil {
		return nil
	}
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return []error{err}
	}
	var all []error
	var texts []string
	for _, one := range joined.Unwrap() {
		all, texts = append(all, each(one)...), append(texts, one.Error())
	}
	if strings.Join(texts, "\n") != err.Error() {
		return []error{err} // one error that wraps several
	}
	return all
}

// Switch reports whether a command's own flag was given.
func (e *Effective) Switch(name string) bool { return e.switches[name] }

// origin describes the source of a value.
func (e *Effective) origin(s Setting) string {
	w, given := e.from[s.Name]
	switch {
	case !given, e.repeatsDefault(s):
		return "default"
	case w.place != "":
		return w.place
	default:
		return w.spelling
	}
}

// Changed lists the settings that differ from their defaults, as name=value.
// No setting shows a secret.
func (e *Effective) Changed() []string {
	defaults := Default()
	var all []string
	for _, s := range Settings() {
		now, was := strings.Join(s.kind.show(&e.Config), ","), strings.Join(s.kind.show(&defaults), ",")
		if now != was {
			all = append(all, fmt.Sprintf("%s=%s", s.Name, forDisplay(s, &e.Config)))
		}
	}
	return all
}
