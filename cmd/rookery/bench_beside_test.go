package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/transport/poll"
)

// script writes a shell script that stands for another rookery binary.
func script(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "other")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// Each side has its own node and the same phases, without a floor or a search.
func TestBenchBeside(t *testing.T) {
	other := script(t, `exec "`+os.Args[0]+`" "$@" --checkpoint-every 7s`)
	r, _ := benchRun(t, "phones", "--users", "40", "--history", "0", "--chats", "direct", "--rate", "400", "--warm", "0s", "--during", "300ms", "--beside", other)
	b := r.Beside
	if b == nil || len(b.Phases) != 1 || len(r.Phases) != 1 || r.Phases[0].LoopSeconds == 0 {
		t.Fatalf("%+v, after the phases %+v", b, r.Phases)
	}
	if ours, theirs := r.Node.CheckpointEvery, b.Result.Node.CheckpointEvery; ours != "2s" || theirs != "7s" {
		t.Errorf("the nodes make checkpoints every %s and %s", ours, theirs)
	}
}

// If the other binary does not start, the run ends with its words instead of waiting for it.
func TestBenchBesideABrokenBinary(t *testing.T) {
	if testing.Short() || !poll.Supported {
		t.Skip("starts a node and a worker")
	}
	other := script(t, "echo unknown flag; exit 2")
	progress, err := os.Create(filepath.Join(t.TempDir(), "progress"))
	if err != nil {
		t.Fatal(err)
	}
	defer progress.Close()

	args := []string{"bench", "pairs", "--self", "--users", "2", "--serve-flag", "--shards=1", "--dir", t.TempDir(), "--allow-tmpfs", "--beside", other}
	code := run(t.Context(), args, streams{strings.NewReader(""), &bytes.Buffer{}, progress})
	said, err := os.ReadFile(progress.Name())
	if code != 1 || !strings.Contains(string(said), "--beside "+other+": node 1") || !strings.Contains(string(said), "ended with exit status 2: unknown flag") {
		t.Errorf("exit code %d, %v\n%s", code, err, said)
	}
	if strings.Contains(string(said), "devices created") {
		t.Errorf("this side was set up first, which can take minutes:\n%s", said)
	}
}
