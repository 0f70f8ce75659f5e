package main

import (
	"os"
	"strings"
	"testing"
)

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A change of the server API must reach its clients.
func TestCommittedClientsAreCurrent(t *testing.T) {
	files, err := generate([]byte(read(t, source)))
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range files {
		if read(t, path) != want {
			t.Errorf("%s is stale: run go run ./sdk/generate/openapi", path)
		}
	}
}

// A schema that the generator cannot express must not become a wrong type.
func TestUnsupportedSchemaIsNamed(t *testing.T) {
	document := strings.ReplaceAll(read(t, source), "hasPassword: { type: boolean }", "hasPassword: { anyOf: [] }")
	if _, err := generate([]byte(document)); err == nil || !strings.Contains(err.Error(), "AccountDetailsHasPassword") {
		t.Errorf("got %v, want an error that names the field", err)
	}
}
