// Package oldrows gives tests the rows that earlier releases wrote, and that today's code must still read.
//
// A fixture is a text file in the test's testdata/oldrows. Comments, which begin with #, say how the
// rows came about. Every other line is a name and a number, or a quoted key and its quoted value.
// No code writes such rows any more, so a fixture must never be changed.
package oldrows

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Fixture is a store at one moment.
type Fixture struct {
	Rows map[string][]byte
	// Numbers are what the test knew at that moment, such as "now", the time in Unix milliseconds.
	Numbers map[string]uint64
}

// Read returns the fixture with a name.
func Read(t testing.TB, name string) Fixture {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", "oldrows", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}

	f := Fixture{Rows: map[string][]byte{}, Numbers: map[string]uint64{}}
	for line := range strings.Lines(string(data)) {
		if err := f.add(line); err != nil {
			t.Fatalf("the fixture %s has the line %q: %v", name, line, err)
		}
	}
	return f
}

func (f Fixture) add(line string) (err error) {
	var key, value string
	var number uint64
	switch line[0] {
	case '#':
	case '"':
		_, err = fmt.Sscanf(line, "%q %q", &key, &value)
		f.Rows[key] = []byte(value)
	default:
		_, err = fmt.Sscan(line, &key, &number)
		f.Numbers[key] = number
	}
	return err
}
