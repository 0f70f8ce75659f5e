//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

const leaseFolder = ".rookery-lease-"

// copyOfServer prepares a single server with a copy of a stopped one's data directory, links included.
func copyOfServer(s *server, flags ...string) *server {
	s.t.Helper()
	c := newServer(s.t, flags...)
	if err := os.CopyFS(c.dataDir(), os.DirFS(s.dataDir())); err != nil {
		s.t.Fatal(err)
	}
	return c
}

// awaitNewBackups also shows that as many periods of the sweep have passed.
func (s *server) awaitNewBackups(count int) {
	s.t.Helper()
	const stored = "the scheduled backup is stored"
	before := strings.Count(s.logged(), stored)
	eventually(s.t, "more backups are stored", func() error {
		if made := strings.Count(s.logged(), stored) - before; made < count {
			return fmt.Errorf("%d are", made)
		}
		return nil
	})
}

// A clone of a single server runs while the original is down. The original, which the last release
// has made, keeps its files and backups, deletes again once the clone is gone, and can roll back.
func TestACloneDeletesNothing(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"bucket", "disk"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()
			backups, disk := t.TempDir(), t.TempDir()
			flags := []string{"--shards=1", "--media-sweep-every=1s", "--backup-to", backups, "--backup-every=1s", "--backup-keep=2"}
			var s3 *s3Server
			if place == "bucket" {
				s3 = startS3(t)
				flags = append(flags, s3.flags()...)
			}
			s, old := newServer(t, flags...), running(lastRelease(t).server(t))
			if err := errors.Join(os.Mkdir(s.dataDir(), 0o700), os.Symlink(disk, filepath.Join(s.dataDir(), "media"))); err != nil {
				t.Fatal(err)
			}
			s.begin = old
			s.restart()
			token := s.people(1, "alice")["alice/1"]
			older := s.mediaClient(token).uploadText("older")
			s.stop()
			clone := copyOfServer(s, flags...)

			s.begin = running(binary(t))
			s.restart()
			newer := s.mediaClient(token).uploadText("newer")
			s.awaitNewBackups(2)
			s.stop()
			kept, _ := filepath.Glob(filepath.Join(backups, "*", "manifest.json"))

			clone.restart()
			clone.mediaClient(token).exchange(204, "DELETE", "/v1/media/"+older, "")
			clone.awaitNewBackups(4)
			clone.stop()
			for _, manifest := range kept {
				if _, err := os.Stat(manifest); err != nil {
					t.Errorf("the clone has deleted a backup: %v", err)
				}
			}
			s.restart()
			s.mediaClient(token).expect(older, []byte("older"))
			s.mediaClient(token).expect(newer, []byte("newer"))
			s.awaitStatus("deletes nothing in backup-to")

			folders, _ := filepath.Glob(filepath.Join(backups, leaseFolder+"*"))
			if len(folders) != 1 || len(kept) == 0 {
				t.Fatalf("the leases are in %q, and the backups were %q", folders, kept)
			}
			if err := os.Rename(folders[0], filepath.Join(t.TempDir(), "leases")); err != nil {
				t.Fatal(err)
			}
			eventually(t, "the original prunes again", func() error {
				if _, err := os.Stat(kept[0]); err == nil {
					return errors.New("its oldest backup is there")
				}
				return nil
			})

			s.stop()
			s.begin = old
			s.restart()
			s.awaitNewBackups(2)
			s.mediaClient(token).expect(newer, []byte("newer"))
		})
	}
}

// Without the disk of media/, the node takes messages and no uploads. It needs no restart when the disk is back.
func TestAMissingMediaDiskIsNoticed(t *testing.T) {
	t.Parallel()
	s, disk := startServer(t, "--shards=1"), t.TempDir()
	token, media := s.people(1, "alice", "bob")["alice/1"], filepath.Join(s.dataDir(), "media")
	s.mediaClient(token).uploadText("before the disk")
	s.stop()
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
	s.restart()
	id := s.mediaClient(token).uploadText("on the disk")
	s.stop()

	if err := syscall.Unmount(media, syscall.MNT_DETACH); err != nil {
		t.Fatal(err)
	}
	s.restart()
	alice := s.mediaClient(token)
	alice.refused(503, "try again", "POST", "/v1/media", "lost")
	alice.refused(503, "try again", "GET", "/v1/media/"+id, "")
	s.awaitSend(token, "order")
	s.ctlFails("probably not mounted", "status", "--check")

	mount()
	alice.expect(id, []byte("on the disk"))
	alice.expect(alice.uploadText("back"), []byte("back"))
	s.ctl("status", "--check", "--wait", "1m")
	s.mediaClient(token).exchange(204, "DELETE", "/v1/media/"+id, "")
	s.awaitMediaFiles(2)
}
