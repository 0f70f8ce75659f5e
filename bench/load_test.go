package bench

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Invalid traffic or part flags are refused with an error that gives the cause.
func TestWrongLoadsAreRefused(t *testing.T) {
	const start = " --start-at 2020-01-01T00:00:00Z"
	for flags, want := range map[string]string{
		"--mix direct=70,channel=30": `"channel=30" is not`, "--mix group1=5": "groupN", "--mix direct=NaN": "is not", "--mix direct=0": "are 0",
		"--mix group8=1,groups8=2": "repeats", "--mix group20000=1": "too few for a group of 20000", "--mix direct=1 --chats direct": "must include mixed",
		"--payload 4000-50": "smaller size first", "--payload 1k": "50-4000", "--payload 16-70000": "between 16", "--target-p99 0s": "target-p99",
		"--part 0/4" + start: "2/4", "--part 5/4" + start: "2/4", "--part 1/2": "requires --start-at", start: "requires --part",
		"--part 1/2 --start-at noon": "RFC 3339", "--part 1/2 --start-at 2999-01-01T00:00:00Z": "within 24", "--part 1/2 --self" + start: "--self",
		"--part 1/3 --users 100" + start: "share of part 1/3 is too small", "--source-addresses 0.0.0.0": "unicast", "--source-addresses 127.0.0.1,127.0.0.1": "repeated",
	} {
		if _, err := parsePeak(strings.Fields(flags)...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", flags, err, want)
		}
	}
}

// Pod indexes start at 0, but parts start at 1. With --part auto/N, the bench adds the 1 itself, because the container
// image has no shell to do so.
func TestPartOfAnIndexedJob(t *testing.T) {
	t.Setenv(jobIndexVariable, "0")
	o, err := parsePeak("--part", "auto/4", "--start-at", "2020-01-01T00:00:00Z")
	if err != nil || o.part.String() != "part 1/4" || o.load["--users"] != "10000" {
		t.Errorf("got %+v, %v", o, err)
	}
}

// The command line recorded in a result keeps its addresses, so that it can be run again. Passwords are still redacted.
func TestRecordedCommandKeepsAddresses(t *testing.T) {
	const list = "https://first.example.org:9090,https://second.example.org:9090"
	if command := []string{"--admin", list, "--addr=" + list}; !slices.Equal(hideSecrets(command...), command) {
		t.Errorf("got %q", hideSecrets(command...))
	}
	for _, command := range [][]string{{"--admin", list + ",https://me:secret@third"}, {"--addr=a:1", "--serve-flag=--webhook-url=https://hook/secret-of-sixteen"}} {
		if got := fmt.Sprint(hideSecrets(command...)); strings.Contains(got, "secret") {
			t.Errorf("got %s", got)
		}
	}
}

// Results of 0.9 record their load only in their command line, and may come from a scenario that no longer exists.
func TestCompareOfEarlierResults(t *testing.T) {
	write := func(scenario, flags, fields string) string {
		path := filepath.Join(t.TempDir(), "result.json")
		text := fmt.Sprintf(`{"scenario":%q,"valid":true,"rate":5,"command":["rookery","bench",%[1]q,"%s"]%s}`, scenario, strings.ReplaceAll(flags, " ", `","`), fields)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, c := range []struct {
		before, after, want string
		passes              bool
	}{
		{write("peak", "--self --floor=false --json a", ""), write("peak", "--rate 300 --nodes 3 --self", ""), "rate", true},
		{write("peak", "--self", ""), write("peak", "--rate 100 --payload=500", ""), "--payload is 500, not 100\n  --rate is 100, not 300", false},
		{write("storm", "--sessions 150", `,"sessions":150`), write("storm", "--sessions 150", `,"sessions":24`), "24 sessions", false},
		{write("media", "--self", `,"upload":{"share":0.5}`), write("media", "--self --json b", `,"upload":{"share":0.25}`), "upload.share  0.5  0.25", true},
		{write("cold", "--users 10", ""), write("cold", "--users 20", ""), "--users is 20, not 10", false},
	} {
		var out strings.Builder
		err := compare(Program{Out: &out}, []string{c.before, c.after, "--require", "rate>0.9"})
		if (err == nil) != c.passes || !strings.Contains(out.String(), c.want) {
			t.Errorf("got %v, want %q in\n%s", err, c.want, &out)
		}
	}
}

// A merge or run that failed before its first phase has no load or setup to compare. A comparison with such a result
// must still fail every requirement.
func TestCompareWithAFailure(t *testing.T) {
	failed, whole := filepath.Join(t.TempDir(), "failed.json"), filepath.Join(t.TempDir(), "whole.json")
	text := `{"scenario":"peak","valid":true,"rate":5,"tls":true,"sessions":120,"load":{"--users":"120"},"machine":{"cores":2}}`
	for _, o := range []options{{json: failed}, {json: failed, load: map[string]string{"--users": "120"}}} {
		if err := errors.Join(o.saveFailure(Program{}, "peak", errors.New("no start")), os.WriteFile(whole, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		for _, files := range [][]string{{failed, whole}, {whole, failed}} {
			var out strings.Builder
			err := compare(Program{Out: &out}, append(files, "--require", "rate>0.9"))
			if said := fmt.Sprint(&out, err); !errors.Is(err, ErrInvalid) || strings.Contains(said, "differ") || !strings.Contains(said, "is incomplete: no start") {
				t.Errorf("got %s", said)
			}
		}
	}
}
