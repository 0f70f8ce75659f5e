package bench

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/bench/scenario"
	"github.com/rookery-im/rookery/internal/flaghelp"
)

const usage = `Measure a node or a cluster.

Usage:
  rookery bench quick                get a first result in about a minute
  rookery bench SCENARIO [flags]     run a scenario; add --help to list its flags
  rookery bench compare A.json B.json [--require 'deliverMs.p99<1.2']
  rookery bench merge A.json B.json ...   merge the results of a distributed run (--part)

With --self, the benchmark starts a temporary node. To measure running
nodes, pass their client address and each node's admin address:

    rookery bench peak --addr https://chat.example.org --admin ADDRESS,...

Scenarios:
`

func wantsAll(args []string) bool {
	return len(args) > 0 && slices.Contains([]string{"all", "--help=all"}, args[len(args)-1])
}

func listScenarios(out io.Writer, all bool) {
	fmt.Fprint(out, usage)
	for i, s := range scenario.All() {
		if i == scenario.Main && !all {
			fmt.Fprint(out, "\n--help all also lists the scenarios that measure individual components.")
			break
		}
		if i == scenario.Main {
			fmt.Fprint(out, "\nScenarios for individual components:\n")
		}
		fmt.Fprintf(out, "  %-10s %s\n", s.Name(), s.Doc())
	}
	fmt.Fprint(out, "\nbench/README.md shows how to measure a deployment, and describes the scenarios.\n")
}

// commonFlags are those of the short help.
var commonFlags = strings.Fields(`self nodes addr ca admin admin-token-file delete-users users sessions rate during json html require verbose`)

// listFlags prints the common flags of a scenario, or all. A scenario for a single part always shows all.
func listFlags(out io.Writer, fs *flag.FlagSet, s scenario.Scenario, all bool) {
	isMain := slices.ContainsFunc(scenario.All()[:scenario.Main], func(m scenario.Scenario) bool { return m.Name() == s.Name() })
	shown, hidden := flag.NewFlagSet("", flag.ContinueOnError), 0
	fs.VisitAll(func(f *flag.Flag) {
		useless := startsOwnNode(s) && (f.Name == "self" || slices.Contains(givenNodeFlags, f.Name))
		if all || !isMain || slices.Contains(commonFlags, f.Name) && !useless {
			shown.Var(f.Value, f.Name, f.Usage)
			shown.Lookup(f.Name).DefValue = f.DefValue
		} else {
			hidden++
		}
	})

	fmt.Fprintf(out, "rookery bench %s: %s\n\n", s.Name(), s.Doc())
	flaghelp.Print(out, shown)
	if hidden > 0 {
		fmt.Fprintf(out, "\n--help all lists %d more flags.\n", hidden)
	}
}

// The errors of package flag, which have no types.
var (
	wrongValue   = regexp.MustCompile(`^invalid (?:boolean )?value (".*") for (?:flag )?-([\w-]+): (.*)$`)
	missingValue = regexp.MustCompile(`^flag needs an argument: -(.*)$`)
	unknownFlag  = regexp.MustCompile(`^flag provided but not defined: -(.{1,64})`)
)

// parseFlags prints nothing. It returns flag.ErrHelp, or one line that shows the right form.
func parseFlags(fs *flag.FlagSet, args []string) error {
	fs.SetOutput(io.Discard)
	err := fs.Parse(args)
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return err
	}

	if m := wrongValue.FindStringSubmatch(err.Error()); m != nil {
		value, name, why := m[1], m[2], m[3]
		if why == "parse error" {
			why = "write " + rightForm(fs.Lookup(name))
		}
		err = fmt.Errorf("--%s %s: %s", name, hideSecrets(value)[0], why)
	} else if m := missingValue.FindStringSubmatch(err.Error()); m != nil {
		err = fmt.Errorf("--%s needs a value: write %s", m[1], rightForm(fs.Lookup(m[1])))
	} else if m := unknownFlag.FindStringSubmatch(err.Error()); m != nil {
		err = fmt.Errorf("%s has no flag --%s; --help lists its flags", fs.Name(), m[1])
	}
	return &UsageError{err}
}

func rightForm(f *flag.Flag) string {
	switch kind, _ := flag.UnquoteUsage(f); kind {
	case "":
		return fmt.Sprintf("--%s or --%[1]s=false", f.Name)
	case "duration":
		return fmt.Sprintf("a duration with a unit, as in --%s 30s or --%[1]s 2m", f.Name)
	case "int", "uint":
		return fmt.Sprintf("a whole number in plain digits, as in --%s %s", f.Name, f.DefValue)
	case "float":
		return fmt.Sprintf("a plain number, as in --%s %s", f.Name, f.DefValue)
	default:
		return fmt.Sprintf("--%s %s", f.Name, strings.ToUpper(kind))
	}
}
