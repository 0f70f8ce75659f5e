package bench

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/scenario"
)

// A newcomer sees a short list, and --help all has the rest.
func TestShortHelp(t *testing.T) {
	for command, hidden := range map[string]string{"--help": "  million ", "peak --help": "  --ack-delay", "quick --help": "  --admin"} {
		var short, all strings.Builder
		_ = Run(t.Context(), Program{Out: &short, Err: &short}, strings.Fields(command))
		_ = Run(t.Context(), Program{Out: &all, Err: &all}, strings.Fields(command+" all"))
		if strings.Contains(short.String(), hidden) || !strings.Contains(all.String(), hidden) || strings.Count(short.String(), "\n  -") > 14 {
			t.Errorf("%s:\n%s", command, &short)
		}
	}
}

// The cause of a mistake must not scroll away behind the list of flags.
func TestWrongFlagGetsOneLine(t *testing.T) {
	for flags, want := range map[string]string{
		"--during 30": "--during 30s", "--users 10k": "--users 10000", "--offline 10%": "--offline 0.25", "--rate fast": "--rate 300",
		"--costs=no": "--costs=false", "--costs false": "--name=false", "--json": "--json FILE", "--html -": "--html FILE", "--xyzzy": "no flag --xyzzy",
		"--json --verbose": "--json needs a value", "--self --dir -verbose": "--dir needs a value",
	} {
		var printed strings.Builder
		_, err := parse(Program{Err: &printed}, &scenario.Peak{}, strings.Fields(flags))
		if got := printed.String() + fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "\n") {
			t.Errorf("%s: got %s", flags, got)
		}
	}
}

// A person is asked before a node that no flag names is filled. A script is not.
func TestAsksBeforeFillingTheDefaultNode(t *testing.T) {
	for _, c := range []struct {
		flags, answer     string
		interactive, runs bool
	}{
		{"", "\n", true, false}, {"", "", true, false}, {"--addr 127.0.0.1:8443", "n\n", true, false}, {"", "Y\n", true, true},
		{"", "", false, true}, {"--self", "", true, true}, {"--admin 127.0.0.1:9090", "", true, true},
	} {
		o, err := parsePeak(strings.Fields(c.flags)...)
		if err != nil {
			t.Fatal(err)
		}
		if err := o.confirm(t.Context(), Program{In: strings.NewReader(c.answer), Err: io.Discard, Interactive: c.interactive}); (err == nil) != c.runs {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// The first command of the README needs no flag, and says what it will do.
func TestQuickAnnouncesAMinute(t *testing.T) {
	s := &scenario.Quick{}
	o, err := parse(Program{}, s, nil)
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	o.announce(Program{Out: &out}, s)
	for _, want := range []string{"a temporary node", "10,000 accounts", "1,000 connected", "100 messages", "about a minute"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is not in %s", want, &out)
		}
	}
}

// A run announces its own size, and not that of the scenario's defaults.
func TestSmallRunAnnouncesNoMillion(t *testing.T) {
	for name, flags := range map[string]string{"browsers": "--sessions 200", "million": "--sessions 200", "recover": "--messages 2000"} {
		s, _ := scenario.Find(name)
		o, err := parse(Program{}, s, strings.Fields(flags))
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if o.announce(Program{Out: &out}, s); strings.Contains(out.String(), "a million") {
			t.Errorf("got %s", &out)
		}
	}
}

// On a terminal only notes take a line, and the time runs down while nothing is printed.
func TestProgressKeepsToOneLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := startProgress(&out, func() int { return 19 }, time.Minute)
		fmt.Fprintln(p, "note: this stays")
		fmt.Fprintln(p, "making users")
		time.Sleep(2500 * time.Millisecond)
		p.stop()
		if got := out.String(); strings.Count(got, "\n") != 1 || !strings.HasSuffix(got, "[0:58 left] making"+eraseLine) {
			t.Errorf("got %q", got)
		}
	})
}

// A result fits on a screen, and ends with its verdict.
func TestScreenOfAPublishedResult(t *testing.T) {
	var r report.Result
	if err := readResult("results/peak.json", &r); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := report.Screen(&out, &r); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); strings.Count(got, "\n  ") != 8 || !strings.Contains(got, "Delivery latency") || !strings.HasSuffix(got, r.Summary()+"\n") {
		t.Errorf("got %s", got)
	}
}

// A log has a sign of life during a long step, such as that of --delete-users.
func TestWaitingShowsTheTimeSoFar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		p := startWaiting(&out, nil, "deleting")
		time.Sleep(15 * time.Second)
		p.stop()
		if got := out.String(); got != "[0:00 so far] deleting\n[0:10 so far] deleting\n" {
			t.Errorf("got %q", got)
		}
	})
}
