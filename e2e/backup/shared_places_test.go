//go:build linux

package backup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// copyOfServer prepares a single server with a copy of a stopped one's data directory, links included.
func copyOfServer(s *harness.Server, flags ...string) *harness.Server {
	s.T.Helper()
	c := harness.NewServer(s.T, flags...)
	if err := os.CopyFS(c.DataDir(), os.DirFS(s.DataDir())); err != nil {
		s.T.Fatal(err)
	}
	return c
}

// awaitNewBackups waits for count more scheduled backups. The media sweep has the same period in these tests, so count
// sweep periods have then passed too.
func awaitNewBackups(s *harness.Server, count int) {
	s.T.Helper()
	const stored = "the scheduled backup is stored"
	before := strings.Count(s.Logged(), stored)
	harness.Eventually(s.T, "more backups are stored", func() error {
		if made := strings.Count(s.Logged(), stored) - before; made < count {
			return fmt.Errorf("%d are", made)
		}
		return nil
	})
}

// A single server is created with the previous release and then cloned. The clone runs while the original is down. The
// original must keep its files and backups, resume deleting old backups once the clone's lease is gone, and still run after
// a downgrade to the previous release.
func TestACloneDeletesNothing(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"bucket", "disk"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			backups, disk := t.TempDir(), t.TempDir()
			flags := []string{"--shards=1", "--media-sweep-every=1s", "--backup-to", backups, "--backup-every=1s", "--backup-keep=2"}
			var s3 *harness.S3Server
			if place == "bucket" {
				s3 = harness.StartS3(t)
				flags = append(flags, s3.Flags()...)
			}
			s, old := harness.NewServer(t, flags...), harness.Running(harness.LastRelease(t).Server(t))
			if err := errors.Join(os.Mkdir(s.DataDir(), 0o700), os.Symlink(disk, filepath.Join(s.DataDir(), "media"))); err != nil {
				t.Fatal(err)
			}
			s.Begin = old
			s.Restart()
			token := s.People(1, "alice")["alice/1"]
			older := s.MediaClient(token).UploadText("older")
			s.Stop()
			clone := copyOfServer(s, flags...)

			s.Begin = harness.Running(harness.Binary())
			s.Restart()
			newer := s.MediaClient(token).UploadText("newer")
			awaitNewBackups(s, 2)
			s.Stop()
			kept, _ := filepath.Glob(filepath.Join(backups, "*", "manifest.json"))

			clone.Restart()
			clone.MediaClient(token).Exchange(204, "DELETE", "/v1/media/"+older, "")
			awaitNewBackups(clone, 4)
			clone.Stop()
			for _, manifest := range kept {
				if _, err := os.Stat(manifest); err != nil {
					t.Errorf("the clone has deleted a backup: %v", err)
				}
			}
			s.Restart()
			s.MediaClient(token).Expect(older, []byte("older"))
			s.MediaClient(token).Expect(newer, []byte("newer"))
			s.AwaitStatus("deletes nothing in backup-to")

			folders, _ := filepath.Glob(filepath.Join(backups, harness.LeaseFolder+"*"))
			if len(folders) != 1 || len(kept) == 0 {
				t.Fatalf("the leases are in %q, and the backups were %q", folders, kept)
			}
			if err := os.Rename(folders[0], filepath.Join(t.TempDir(), "leases")); err != nil {
				t.Fatal(err)
			}
			harness.Eventually(t, "the original prunes again", func() error {
				if _, err := os.Stat(kept[0]); err == nil {
					return errors.New("its oldest backup is there")
				}
				return nil
			})

			s.Stop()
			s.Begin = old
			s.Restart()
			awaitNewBackups(s, 2)
			s.MediaClient(token).Expect(newer, []byte("newer"))
		})
	}
}

// Without the disk of media/, the node takes messages and no uploads. It needs no restart when the disk is back.
func TestAMissingMediaDiskIsNoticed(t *testing.T) {
	t.Parallel()
	s, disk := harness.StartServer(t, "--shards=1"), t.TempDir()
	token, media := s.People(1, "alice", "bob")["alice/1"], filepath.Join(s.DataDir(), "media")
	s.MediaClient(token).UploadText("before the disk")
	s.Stop()
	mount := func() {
		if err := syscall.Mount(disk, media, "", syscall.MS_BIND, ""); err != nil {
			t.Fatalf("mount: %v (this test needs root)", err)
		}
	}
	t.Cleanup(func() { _ = syscall.Unmount(media, syscall.MNT_DETACH) })
	if err := os.CopyFS(disk, os.DirFS(media)); err != nil {
		t.Fatal(err)
	}
	mount()
	s.Restart()
	id := s.MediaClient(token).UploadText("on the disk")
	s.Stop()

	if err := syscall.Unmount(media, syscall.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	s.Restart()
	alice := s.MediaClient(token)
	alice.Refused(503, "try again", "POST", "/v1/media", "lost")
	alice.Refused(503, "try again", "GET", "/v1/media/"+id, "")
	s.AwaitSend(token, "order")
	s.CtlFails("probably not mounted", "status", "--check")

	mount()
	alice.Expect(id, []byte("on the disk"))
	alice.Expect(alice.UploadText("back"), []byte("back"))
	s.Ctl("status", "--check", "--wait", "1m")
	s.MediaClient(token).Exchange(204, "DELETE", "/v1/media/"+id, "")
	s.AwaitMediaFiles(2)
}
