//go:build linux

package operations

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// If the data disk is not mounted, the node must refuse to start instead of creating an empty data directory. A stray file
// in the mount point must not defeat this check.
func TestAnUnmountedDiskStopsTheStart(t *testing.T) {
	t.Parallel()
	disk, fstab := t.TempDir(), filepath.Join(t.TempDir(), "fstab")
	line := "/dev/absent " + disk + " ext4 nofail 0 0\n"
	if err := errors.Join(os.WriteFile(fstab, []byte(line), 0o600), os.WriteFile(filepath.Join(disk, "stray"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	withFstab := func(command ...string) ([]byte, error) {
		args := []string{"-Urmn", "sh", "-c", `mount --bind "$0" /etc/fstab && exec "$@"`, fstab}
		return exec.CommandContext(ctx, "unshare", append(args, command...)...).CombinedOutput()
	}
	if out, err := withFstab("true"); err != nil {
		t.Skipf("cannot replace /etc/fstab in a namespace: %v: %s", err, out)
	}

	out, err := withFstab(harness.Binary(), "serve", "--data", disk)
	if err == nil || !strings.Contains(string(out), "line 1 of /etc/fstab") {
		t.Errorf("%v: %s", err, out)
	}
	if files, _ := os.ReadDir(disk); len(files) != 1 {
		t.Errorf("the mount point has %v", files)
	}
}
