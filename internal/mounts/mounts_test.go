package mounts

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestCheckComparesTheTables(t *testing.T) {
	fstab, mounted := filepath.Join(t.TempDir(), "fstab"), filepath.Join(t.TempDir(), "mounts")
	const both = "/dev/a / ext4 rw 0 0\n/dev/b /srv ext4 rw 0 0\n"
	const missing = "/dev/c /srv/media/ ext4 nofail 0 0\nnas:/b /mnt/my\\040disk nfs rw\n#/dev/d /old ext4 rw\n/dev/e none swap sw\n"
	if err := errors.Join(os.WriteFile(fstab, []byte(both+missing), 0o600), os.WriteFile(mounted, []byte(both+"/dev/f /srv/media/in ext4 rw\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for path, unmounted := range map[string]bool{
		"/srv/media": true, "/srv/media/a": true, "/mnt/my disk/a": true,
		"/": false, "/var/a": false, "/srv/a": false, "/srv/media2": false, "/srv/media/in/a": false, "/old/a": false,
	} {
		if err := check(path, fstab, mounted); (err != nil) != unmounted {
			t.Errorf("%s: %v", path, err)
		}
	}
	if err := check("/srv/media", fstab, mounted+".absent"); err != nil {
		t.Errorf("a system that cannot tell: %v", err)
	}
}
