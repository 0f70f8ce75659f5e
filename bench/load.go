package bench

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/scenario"
)

// The size limits of a payload, whose first 16 bytes identify its message.
const payloadLeast, payloadMost = 16, 64 << 10

// payloads is the value of the --payload flag: a range of sizes in bytes.
type payloads struct{ least, most int }

func (p *payloads) String() string {
	if p.least == p.most {
		return strconv.Itoa(p.least)
	}
	return fmt.Sprintf("%d-%d", p.least, p.most)
}

func (p *payloads) Set(text string) error {
	least, most, isRange := strings.Cut(text, "-")
	if !isRange {
		most = least
	}
	var errs [2]error
	p.least, errs[0] = strconv.Atoi(least)
	p.most, errs[1] = strconv.Atoi(most)
	if errors.Join(errs[:]...) != nil {
		return errors.New("write the size in bytes, without a unit, as in --payload 100 or --payload 50-4000")
	}
	return nil
}

func (p *payloads) check() error {
	if p.least < payloadLeast || p.least > p.most || p.most > payloadMost {
		return fmt.Errorf("payload: %s must be between %d and %d, with the smaller size first", p, payloadLeast, payloadMost)
	}
	return nil
}

// sharedLoadFlags are the flags that all scenarios share and that affect the load. A scenario's own flags also affect the load,
// unless they specify a directory.
var sharedLoadFlags = []string{"payload", "ack-delay", "ack-each", "at-once"}

// describeLoad returns the value of each flag that affects the load, for report.Result.Load.
func (o *options) describeLoad(fs *flag.FlagSet) map[string]string {
	load := map[string]string{}
	for _, name := range slices.Concat(o.scenarioFlags, sharedLoadFlags) {
		if kind, _ := flag.UnquoteUsage(fs.Lookup(name)); kind != "directory" {
			load["--"+name] = fs.Lookup(name).Value.String()
		}
	}
	return load
}

// recordedFlags returns the flags of a recorded command line, by name. It does not parse with a flag.FlagSet, because
// the command may name a flag or scenario that this release lacks.
func recordedFlags(command []string) map[string]string {
	flags := map[string]string{}
	for i := 0; i < len(command); i++ {
		name, value, inline := strings.Cut(strings.TrimLeft(command[i], "-"), "=")
		hasNext := i+1 < len(command) && (name == "serve-flag" || !strings.HasPrefix(command[i+1], "-"))
		switch {
		case !strings.HasPrefix(command[i], "-"):
		case inline:
			flags[name] = value
		case hasNext:
			i++
			flags[name] = command[i]
		default:
			flags[name] = "true"
		}
	}
	return flags
}

// loadOfCommand derives the load from a result's command line. Results up to release 0.9 do not record their load.
func loadOfCommand(r *report.Result) map[string]string {
	s, exists := scenario.Find(r.Scenario)
	if !exists {
		s = &scenario.Storm{} // only the shared flags are needed, and every scenario has them
	}
	var o options
	fs, given := o.flags(s), recordedFlags(r.Command)
	load := map[string]string{}
	for name, value := range given {
		isLoad := slices.Contains(o.scenarioFlags, name) || slices.Contains(sharedLoadFlags, name)
		switch {
		case exists && isLoad:
			_ = fs.Set(name, value) // the original run accepted this value, so the error is ignored
		case !exists && (isLoad || fs.Lookup(name) == nil):
			load["--"+name] = value
		}
	}
	if !exists {
		return load
	}
	_ = s.Validate() // Validate fills in the defaults
	return o.describeLoad(fs)
}
