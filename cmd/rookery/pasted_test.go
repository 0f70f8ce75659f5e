package main

import (
	"strings"
	"testing"
)

// A command that was pasted from a document is refused with the character at fault.
func TestPastedArguments(t *testing.T) {
	for want, args := range map[string][]string{
		"argument 2 has a typographic dash (U+2014)":  {"serve", "—data", "d"},
		"argument 3 has a typographic dash (U+2013)":  {"ctl", "status", "–json"},
		"argument 2 has a typographic space (U+00A0)": {"config", "--data\u00a0d"},
	} {
		var out strings.Builder
		if code := run(t.Context(), args, streams{nil, &out, &out}); code != 2 || !strings.Contains(out.String(), want) {
			t.Errorf("%q: exit code %d, %s", args, code, out.String())
		}
	}
}
