package datadir

import (
	"os"
	"path/filepath"
	"testing"
)

// A crash leaves the description behind, and a copy of the directory has it too.
func TestOnlyARunningNodeIsDescribed(t *testing.T) {
	path := t.TempDir()
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	if err := os.WriteFile(filepath.Join(path, runningName), []byte("a run that has crashed"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, isRunning := Announcement(path); isRunning {
		t.Errorf("after a crash, the description is %q", got)
	}

	withdraw, err := Announce(path, []byte("this run"))
	if err != nil {
		t.Fatal(err)
	}
	defer withdraw()
	if got, _ := Announcement(path); string(got) != "this run" {
		t.Errorf("while the node runs, the description is %q", got)
	}
}
