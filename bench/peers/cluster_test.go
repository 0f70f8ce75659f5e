package main

import (
	"strings"
	"testing"
)

// A run that cannot be replicated is refused, so that no single server is reported as a cluster.
func TestNodes(t *testing.T) {
	for args, valid := range map[string]bool{
		"--peer jetstream-sync --nodes 3":        true,
		"--peer mosquitto --kill":                true,
		"--peer mosquitto --nodes 3":             false,
		"--peer jetstream-sync --nodes 0":        false,
		"--peer jetstream-sync --nodes 3 --kill": false,
	} {
		if _, err := parse(strings.Fields(args)); (err == nil) != valid {
			t.Errorf("%s: %v", args, err)
		}
	}
}
