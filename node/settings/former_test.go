package settings

import (
	"strings"
	"testing"
)

// A file that 0.8 has printed states no accept rate, which would stop the rate from following the load.
func TestFileWithFormerNames(t *testing.T) {
	const printed = "# From: default\nnewcomers: 200\n\n# From: --fruitless-per-address\nfruitless-per-address: 9\n\n# From: default\nheap-floor: 256MiB\n"
	e, err := Load([]string{"--config", write(t, printed)}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range e.List(nil) {
		if s.Name == "accept-rate" && s.Source != "default" {
			t.Errorf("accept-rate comes from the %s", s.Source)
		}
	}
	if got := e.Config.Node.Conns.FailedAttempts; got != 9 || len(e.Warnings) != 1 || !strings.Contains(e.Warnings[0], "printed by an earlier release") {
		t.Errorf("failures-per-address is %d, with the warnings %q", got, e.Warnings)
	}
}

// A mistyped name must not lead an operator to a former one.
func TestFormerNamesAreNotSuggested(t *testing.T) {
	_, err := Load([]string{"--newcomer=1", "--config", write(t, "heap-flor: 1GiB")}, []string{"ROOKERY_NEWCOMER=1"})
	if err == nil || strings.Contains(err.Error(), "did you mean") {
		t.Errorf("got %v", err)
	}
}
