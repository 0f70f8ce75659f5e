package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// The files in testdata were recorded from the release db1db47. Operators' files
// are stored data, so never remove a line of the settings.

// Deployments name settings in unit files, environments and YAML files. Each
// released name must work in all three, and `rookery config` must print its value under today's name.
func TestReleasedSettingsAreAccepted(t *testing.T) {
	const file = "testdata/released-settings.yaml"
	released := linesOf(t, file)
	t.Chdir(t.TempDir()) // no ./data of a developer
	check := func(t *testing.T, source string, args ...string) {
		code, printed, stderr := call(t, append([]string{"config"}, args...)...)
		if code != 0 {
			t.Fatalf("exit code %d: %s", code, stderr)
		}
		if former := regexp.MustCompile(`(?m)^(newcomers|fruitless-per-address|heap-floor):`).FindString(printed); former != "" {
			t.Errorf("rookery config prints %s", former)
		}
		today := strings.NewReplacer("newcomers:", "accept-rate:", "fruitless-per-address:", "failures-per-address:")
		for _, line := range released {
			if line = today.Replace(line); strings.HasPrefix(line, "heap-floor:") {
				continue
			}
			if !regexp.MustCompile(`# From: ` + source + `.*\n` + regexp.QuoteMeta(line) + `\n`).MatchString(printed) {
				t.Errorf("rookery config does not print %q from %s", line, source)
			}
		}
	}
	values := map[string]string{}
	for _, line := range released {
		name, value, _ := strings.Cut(line, ": ")
		values[name] = strings.Trim(value, `"[]`)
	}
	if err := os.WriteFile("released.yaml", []byte(strings.Join(released, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Run("file", func(t *testing.T) { check(t, "released.yaml", "--config=released.yaml") })
	t.Run("file named by a variable", func(t *testing.T) {
		t.Setenv("ROOKERY_CONFIG", "released.yaml")
		check(t, "released.yaml")
	})
	t.Run("flags", func(t *testing.T) {
		var args []string
		for name, value := range values {
			args = append(args, "--"+name+"="+value)
		}
		check(t, "--", args...)
	})
	t.Run("variables", func(t *testing.T) {
		for name, value := range values {
			t.Setenv("ROOKERY_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")), value)
		}
		check(t, "ROOKERY_")
	})
}

func linesOf(t *testing.T, path string) []string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(data)), "\n")
}
