package bench

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/scenario"
)

func parsePeak(args ...string) (*options, error) {
	return parse(Program{Err: io.Discard}, &scenario.Peak{}, args)
}

// A mistake that would spoil a long run, or lose its report, is refused before the run.
func TestMistakesAreRefusedFirst(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "report")
	for want, args := range map[string][]string{
		"is a directory":      {"--html", dir},
		"file name too long":  {"--json", filepath.Join(dir, strings.Repeat("x", 300))},
		"the same file":       {"--json", file, "--html", dir + "/./report"},
		"write 1500":          {"--rate", "1,500"},
		"admin: needs at":     {"--admin", " , "},
		"connects: peak need": {"--connects", "0"},
		"a rookery binary":    {"--self", "--beside", dir},
		"beside: requires":    {"--beside", os.Args[0]},
		"pass --search=false": {"--chats", "away", "--search"},
	} {
		if _, err := parsePeak(args...); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%.60q: got %v, want %s", args, err, want)
		}
	}
}

// The check of the output files neither empties an earlier report nor leaves a new file.
func TestOutputsAreUntouchedUntilTheEnd(t *testing.T) {
	earlier, fresh := filepath.Join(t.TempDir(), "a.json"), filepath.Join(t.TempDir(), "a.html")
	if err := os.WriteFile(earlier, []byte("earlier"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := parsePeak("--json", earlier, "--html", fresh); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(earlier); string(text) != "earlier" {
		t.Errorf("the earlier report is now %q: %v", text, err)
	}
	if _, err := os.Stat(fresh); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a file is left: %v", err)
	}
}

// A script that joins addresses often leaves spaces, or a comma at the end.
func TestListsOfAddresses(t *testing.T) {
	o, err := parsePeak("--addr", "127.0.0.1:1, 127.0.0.1:2,")
	if err != nil || len(o.endpoints) != 2 {
		t.Errorf("%+v, %v", o, err)
	}
}

// Windows editors and PowerShell save a result with a byte order mark, or in UTF-16.
func TestResultsAsPeopleSaveThem(t *testing.T) {
	const text = `{"scenario":"peak"}`
	utf16 := "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for _, saved := range []string{"\ufeff" + text, utf16} {
		path := filepath.Join(t.TempDir(), "result.json")
		if err := os.WriteFile(path, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		var r report.Result
		if err := readResult(path, &r); err != nil || r.Scenario != "peak" {
			t.Errorf("%q: %v", saved, err)
		}
	}
}
