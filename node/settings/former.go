package settings

import (
	"fmt"
	"slices"
	"strings"
)

// This file supports the output of `rookery config` from release 0.9 and earlier, because operators' configuration
// files still contain that output. The former names of settings are accepted, but never shown in help, suggestions or
// other output.

// heapFloor names an obsolete setting, which is accepted and ignored.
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

// printedDefault is the comment that releases up to 0.9 printed above each default.
const printedDefault = "# From: default"

func marksDefault(comment string) bool {
	return strings.HasSuffix(strings.TrimSpace(comment), printedDefault)
}

// formerDefaults maps each setting whose default has changed since release 0.8 to its default in 0.8.
var formerDefaults = map[string]string{"registration": "open", "history-quota": "1GiB"}

// checkFormerDefault refuses an ambiguous value: a former default that the operator may have
// chosen, or that release 0.8 may merely have printed.
func checkFormerDefault(g given) error {
	former, hasChanged := formerDefaults[g.setting.Name]
	if !hasChanged || !g.where.printedDefault || !slices.Equal(g.texts, []string{former}) {
		return nil
	}
	return fmt.Errorf("%s is marked as the default, but was the default only up to release 0.8. To keep %[1]s, delete the comment %q above it. For today's default, %s, delete the setting",
		former, printedDefault, forDisplay(g.setting, new(Default())))
}

// repeatsDefault reports whether the file has a setting only because a release up to 0.9 printed every setting.
func (e *Effective) repeatsDefault(s Setting) bool {
	return e.from[s.Name].printedDefault && s.differsIfStated() && lines(s, &e.Config) == s.Default()
}

// warnOfPrintedDefaults warns about a file whose meaning depends on printedDefault comments, and
// explains how to regenerate the file.
func (e *Effective) warnOfPrintedDefaults() {
	if slices.ContainsFunc(Settings(), e.repeatsDefault) {
		e.Warnings = append(e.Warnings, fmt.Sprintf("%s was printed by an earlier release, so its unchanged service settings below %q do not override the cluster's; "+
			"run `rookery config --config FILE > NEW`, which comments them out, and replace the file", e.Config.File, printedDefault))
	}
}
