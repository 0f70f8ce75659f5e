package mounts

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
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

// Both /etc/fstab and the checked path may refer to a directory through a symlink. An fstab line that describes no
// disk, such as a swap entry, must not fail the check.
func TestCheckFollowsLinks(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(root)
	err = errors.Join(os.Mkdir("disk", 0o700), os.Mkdir("other", 0o700), os.Symlink("disk", "link"), os.Symlink("absent", "dangling"),
		os.Symlink(root+"/other", "disk/out"), os.Symlink("loop", "loop"), os.Symlink("/", "top"))
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		line, mounted, path string
		isRefused           bool
	}{
		{"@/link ext4 noauto", "", "disk/data", true},
		{"@/link ext4 nofail", "", "link/data", true},
		{"@//disk/ none bind", "", "link", true},
		{"@/dangling ext4 rw", "", "absent", true},
		{"@/absent ext4 rw", "", "dangling/data", true},
		{"@/disk ext4 rw", "", "disk/out", true},
		{"@/link ext4 rw", "@/disk ext4 rw", "link/data", false},
		{"@/link ext4 rw", "@/disk ext4 rw", "link/out", false},
		{"@/disk nfs x-systemd.automount", "@/disk autofs rw", "disk/data", false},
		{"@/disk ext4 rw", "@/disk/volume ext4 rw", "link/volume/data", false},
		{"@/disk ext4 rw", "", "other", false},
		{"@/disk swap sw", "", "disk", false},
		{"disk ext4 rw", "", "disk", false},
		{"@/loop ext4 rw", "", "disk", false},
		{"@/top ext4 rw", "", "disk", false},
	} {
		write := func(name, text string) error {
			return os.WriteFile(name, []byte(strings.ReplaceAll(text, "@", root)), 0o600)
		}
		if err := errors.Join(write("fstab", "# disks\n\n/dev/b "+c.line), write("mounts", "/dev/a / ext4 rw\n/dev/b "+c.mounted)); err != nil {
			t.Fatal(err)
		}
		err := check(filepath.Join(root, c.path), "fstab", "mounts")
		if (err != nil) != c.isRefused || c.isRefused && !strings.Contains(err.Error(), "line 3 of /etc/fstab") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
