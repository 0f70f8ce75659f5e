package lint

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

// publishedIn maps a pattern of result files in bench/results to the page that must cite each of them.
var publishedIn = map[string]string{"*.json": "docs/performance.md", "peers/*.json": "bench/peers/README.md"}

var (
	// A figure is a link to a field of a result: [31,500](bench/results/pairs.json#/rate).
	figure = regexp.MustCompile(`\[([^\]]*)\]\([./\w]*results/([\w/-]+\.json)#/([\w/]+)\)`)
	// resultCells are those of a table's row but the first, which describes the load.
	resultCells = regexp.MustCompile(`(?m)^\|[^|\n]*\|(.*)`)
	// A number begins a word, which the digits of p99 do not.
	number = regexp.MustCompile(`\b\d`)
)

// field returns the value at a path such as window1/rate, or nil.
func field(value any, pointer string) any {
	for name := range strings.SplitSeq(pointer, "/") {
		object, _ := value.(map[string]any)
		value = object[name]
	}
	return value
}

// scales are the words that may follow a figure's number inside its link.
var scales = map[string]float64{"": 1, " kB": 1e3, " MB": 1e6, " GB": 1e9, " million": 1e6}

func round(value float64, digits int) string {
	rounded, _ := strconv.ParseFloat(fmt.Sprintf("%.*g", digits, value), 64)
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}

// states reports whether a figure such as "1.4 GB" is the value, rounded to two or three digits.
func states(written string, value float64) bool {
	scale := strings.TrimLeft(written, "0123456789.,")
	digits := strings.ReplaceAll(strings.TrimSuffix(written, scale), ",", "")
	return digits == round(value/scales[scale], 2) || digits == round(value/scales[scale], 3)
}

func readText(t *testing.T, root fs.FS, name string) string {
	t.Helper()
	text, err := fs.ReadFile(root, name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// readSection returns the text under a heading of the second level.
func readSection(t *testing.T, root fs.FS, page, heading string) string {
	t.Helper()
	_, rest, found := strings.Cut(readText(t, root, page), "## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %s", page, heading)
	}
	section, _, _ := strings.Cut(rest, "\n## ")
	return section
}

// checkFigures returns the faults of the result files and of the figures that cite them, sorted.
func checkFigures(t *testing.T, root fs.FS) (faults []string) {
	t.Helper()
	fault := func(format string, args ...any) { faults = append(faults, fmt.Sprintf(format, args...)) }
	performance := readText(t, root, "docs/performance.md")

	results := map[string]any{}
	for pattern, page := range publishedIn {
		files, _ := fs.Glob(root, "bench/results/"+pattern)
		for _, file := range files {
			var result any
			if err := json.Unmarshal([]byte(readText(t, root, file)), &result); err != nil || field(result, "valid") != true {
				fault("%s is not a valid result", file)
			}
			if cpu := fmt.Sprint(field(result, "machine/cpu")); !strings.Contains(readText(t, root, page), cpu) {
				fault("%s is from the processor %q, which %s does not name", file, cpu, page)
			}

			name := strings.TrimPrefix(file, "bench/results/")
			if !strings.Contains(readText(t, root, page), "results/"+name) {
				fault("%s does not cite %s", page, file)
			}
			results[name] = result
		}
	}

	for page := range readPages(t, root) {
		for _, match := range figure.FindAllStringSubmatch(codeSpan.ReplaceAllString(readText(t, root, page), ""), -1) {
			written, file, pointer := match[1], match[2], match[3]
			if value, ok := field(results[file], pointer).(float64); !ok {
				fault("%s cites %s, which %s does not have", page, pointer, file)
			} else if !states(written, value) {
				fault("%s says %s, but %s in %s is %s", page, written, pointer, file, round(value, 3))
			}
		}
	}

	tables := performance + "\n" + readSection(t, root, "README.md", "Performance") + "\n" + readSection(t, root, "bench/peers/README.md", "Results")
	for _, row := range resultCells.FindAllStringSubmatch(tables, -1) {
		if number.MatchString(figure.ReplaceAllString(row[1], "")) {
			fault("a figure does not link to its result: %s", row[0])
		}
	}
	slices.Sort(faults)
	return faults
}

func TestFiguresComeFromValidRuns(t *testing.T) {
	for _, fault := range checkFigures(t, os.DirFS("../..")) {
		t.Error(fault)
	}
}

// A figure may have a unit that people use, but no other value than its file's.
func TestFiguresMayBeScaled(t *testing.T) {
	for written, want := range map[string]bool{"1.36 GB": true, "1.4 GB": true, "1,360 MB": true, "1 GB": false, "1.36 MB": false, "1.36 GiB": false, "1.36": false} {
		if got := states(written, 1_362_000_000); got != want {
			t.Errorf("%q: got %v", written, got)
		}
	}
}

func TestUntracedFiguresAreFound(t *testing.T) {
	root := fstest.MapFS{
		"README.md":            {Data: []byte("## Performance\n| 2 users | [1,230](bench/results/a.json#/rate) |\n| bare | 7 s |")},
		"docs/performance.md":  {Data: []byte("Xeon: [1,240](../bench/results/a.json#/rate), [1](../bench/results/a.json#/gone/p50)")},
		"bench/results/a.json": {Data: []byte(`{"valid": true, "rate": 1234.5, "machine": {"cpu": "Xeon"}}`)},
		"bench/results/b.json": {Data: []byte(`{"valid": false, "machine": {"cpu": "EPYC"}}`)},

		"bench/peers/README.md":      {Data: []byte("## Results\nXeon\n| NATS | [1,230](../results/peers/a.json#/rate) |\n| peer | 8 s |\n## Settings\n| users | 9 |")},
		"bench/results/peers/a.json": {Data: []byte(`{"valid": true, "rate": 50, "machine": {"cpu": "Xeon"}}`)},
	}
	want := []string{
		"a figure does not link to its result: | bare | 7 s |",
		"a figure does not link to its result: | peer | 8 s |",
		"bench/peers/README.md says 1,230, but rate in peers/a.json is 50",
		`bench/results/b.json is from the processor "EPYC", which docs/performance.md does not name`,
		"bench/results/b.json is not a valid result",
		"docs/performance.md cites gone/p50, which a.json does not have",
		"docs/performance.md does not cite bench/results/b.json",
		"docs/performance.md says 1,240, but rate in a.json is 1230",
	}
	if got := checkFigures(t, root); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
