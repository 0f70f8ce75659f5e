//go:build e2e && linux

package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
)

// expectWaiting restores a backup, and looks for a message in a device's mailbox.
func expectWaiting(t *testing.T, token, id string, from ...string) {
	t.Helper()
	data := t.TempDir()
	offline(t, 0, "intact", append([]string{"restore", "--data", data, "--from"}, from...)...)
	s := clusterIn(t, data).nodes[0]
	eventually(t, "the restored cluster has the message", func() error {
		if status, body := s.rest("GET /v1/messages", token, ""); !strings.Contains(fmt.Sprint(body["messages"]), id) {
			return fmt.Errorf("%d %v", status, body)
		}
		return nil
	})
}

// sendToBob leaves a message waiting, and returns bob's token and the message's id.
func sendToBob(s *server, tokens map[string]string) (token, id string) {
	id = newID()
	eventually(s.t, "a message is sent", func() error {
		if status, body := s.rest("POST /v1/messages", tokens["alice/1"], fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, id)); status/100 != 2 {
			return fmt.Errorf("%d %v", status, body)
		}
		return nil
	})
	return tokens["bob/1"], id
}

// An operator takes a backup before finalize. It restores, and the nodes can still be rolled back.
func TestBackupBeforeFinalize(t *testing.T) {
	t.Parallel()
	old := running(lastRelease(t).server(t))
	first := (&cluster{t: t, begin: old}).add("--shards", "4")
	token, id := sendToBob(first, first.people(1, "alice", "bob"))
	first.stop()
	first.begin = running(binary(t))
	first.restart()
	saved := t.TempDir()
	first.ctl("backup", "--to", saved)
	first.stop()
	first.begin = old
	first.restart()
	expectWaiting(t, token, id, saved)
}

// A full disk, the node's or the destination's, ends a backup soon and with the cause.
func TestBackupOnFullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=256m"); err != nil {
		t.Fatalf("mount: %v (this test needs root)", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	s := newServerIn(t, filepath.Join(dir, "data"), "--disk-reserve", "16MiB", "--shards", "2")
	s.restart()
	token, id := sendToBob(s, s.people(1, "alice", "bob"))
	other := startServer(t, "--shards", "1")
	fill(t, filepath.Join(dir, "ballast"))
	saved, began := t.TempDir(), time.Now()
	s.ctlFails("free space on its disk", "backup", "--to", saved)
	other.ctlFails("no space left", "backup", "--to", filepath.Join(dir, "backup"))
	if took := time.Since(began); took > 20*time.Second {
		t.Errorf("the errors took %v", took)
	}
	if err := os.Remove(filepath.Join(dir, "ballast")); err != nil {
		t.Fatal(err)
	}
	s.waitReady()
	s.ctl("backup", "--to", saved)
	expectWaiting(t, token, id, saved)
}

// A schedule keeps two backups in a bucket with Object Lock, beside the media and a manual backup.
// The status names the newest.
func TestScheduledBackupsInLockedBucket(t *testing.T) {
	t.Parallel()
	s3, mode, days, unit := startS3(t), minio.Compliance, uint(1), minio.Days
	if err := s3.client.MakeBucket(t.Context(), "locked", minio.MakeBucketOptions{ObjectLocking: true}); err != nil {
		t.Fatal(err)
	}
	if err := s3.client.SetObjectLockConfig(t.Context(), "locked", &mode, &days, &unit); err != nil {
		t.Fatal(err)
	}
	key := s3.keyFile("correct horse battery staple")
	reach := []string{"--key-file", key, "--s3-endpoint", "http://" + s3.address, "--s3-style", "path", "--s3-access-key-file", s3.keyFile(s3Key), "--s3-secret-file", s3.keyFile(s3Secret)}
	s := startServer(t, append(s3.flags(), "--media-store", "s3://locked/media", "--shards", "2",
		"--backup-to", "s3://locked", "--backup-every", "1s", "--backup-keep", "2", "--backup-key-file", key)...)
	tokens := s.people(1, "alice", "bob")
	token, id := sendToBob(s, tokens)
	s.mediaClient(token).upload("", "image/png", []byte("picture"))
	s.ctl(append([]string{"backup", "--to", "s3://locked/manual"}, reach...)...)

	var seen []string
	eventually(t, "old backups are pruned", func() error {
		var st struct{ Backup struct{ Node, Location any } }
		out, err := s.operator([]string{"status", "--json"})
		if err != nil || json.Unmarshal([]byte(out), &st) != nil || st.Backup.Node != 1.0 {
			return fmt.Errorf("%w: %s", err, out)
		}
		seen = slices.Compact(append(seen, fmt.Sprint(st.Backup.Location)))
		var folders []string
		for object := range s3.client.ListObjectsIter(t.Context(), "locked", minio.ListObjectsOptions{Recursive: true}) {
			folder, _, _ := strings.Cut(object.Key, "/")
			if !strings.HasPrefix(folder, leaseFolder) {
				folders = slices.Compact(append(folders, folder))
			}
		}
		if len(seen) < 3 || len(folders) != 4 || !slices.Equal(folders[2:], []string{"manual", "media"}) {
			return fmt.Errorf("after %q the bucket has %q", seen, folders)
		}
		return nil
	})
	s.kill()
	expectWaiting(t, token, id, append(seen[len(seen)-1:], reach...)...)
}

// Wrong settings stop a first start. A destination that breaks later is in the status and the metrics.
func TestScheduledBackupFails(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	to, data := filepath.Join(dir, "backups"), filepath.Join(dir, "data")
	s := newServerIn(t, data, "--shards", "1", "--backup-to", to, "--backup-every", "1s")
	if err := os.Symlink(data, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		code              int
		want, flag, value string
	}{
		{2, "backup-keep", "--backup-keep", "0"}, {2, "backup-every", "--backup-every", "500ms"}, {2, "no such file", "--backup-key-file", to},
		{2, "no effect", "--backup-to", ""}, {2, "only kind of URL", "--backup-to", "gs://box"}, {1, "backup-s3-endpoint", "--backup-to", "s3://box"},
		{1, "inside the data directory", "--backup-to", filepath.Join(dir, "link", "b")}, {1, "not a directory", "--backup-to", binary(t)},
	} {
		offline(t, c.code, c.want, append(slices.Clone(s.args), c.flag, c.value)...)
	}

	s.restart()
	s.awaitStatus("does not exist, so its disk may not be mounted")
	if err := os.Mkdir(to, 0o700); err != nil { // it fails if the node has created the directory
		t.Fatal(err)
	}
	expect := func(failed float64, want string) {
		t.Helper()
		eventually(t, "the status says "+want, func() error {
			if out, _ := s.operator([]string{"status"}); !strings.Contains(out, want) {
				return fmt.Errorf("it says %s", out)
			}
			return s.metric("rookery_backup_schedule_failed", failed)
		})
	}
	expect(0, "by node 1, in "+to)
	expect(0, "on the same disk as its data")

	// The disk is unmounted, which leaves nothing or an empty mount point. Neither gets a backup.
	away := filepath.Join(dir, "away")
	s.stop()
	if err := os.Rename(to, away); err != nil {
		t.Fatal(err)
	}
	s.start()
	expect(1, "not mounted")
	if err := os.Mkdir(to, 0o700); err != nil {
		t.Fatal(err)
	}
	failures := strings.Count(s.logged(), "the scheduled backup has failed")
	eventually(t, "another backup is tried", func() error {
		if strings.Count(s.logged(), "the scheduled backup has failed") == failures {
			return errors.New("none has failed")
		}
		return nil
	})
	s.ctlFails("not mounted", "status", "--check")

	// Both calls fail if the node has written to the mount point.
	if err := errors.Join(os.Remove(to), os.Rename(away, to)); err != nil {
		t.Fatal(err)
	}
	s.ctl("status", "--check", "--wait", "1m")
}

// A backup on the data's disk fails while the node still has room for its checkpoints.
func TestBackupsLeaveTheDiskReserve(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	s := startServer(t, "--shards", "1", "--disk-reserve", reserveThatNearlyFills(t), "--backup-to", to)
	eventually(t, "the status names the cause", func() error {
		if out := s.ctlOutput("status"); !strings.Contains(out, "does not fit on the node's data disk") {
			return errors.New(out)
		}
		return nil
	})
	s.ctlFails("does not fit on the node's data disk", "backup", "--to", filepath.Join(to, "manual"))
	if left, err := os.ReadDir(to); err != nil || len(left) != 2 {
		t.Errorf("want only the marker and the lease: %v, %v", left, err)
	}
	sendToBob(s, s.people(1, "alice", "bob"))
}

// The status must not go on naming a backup that was on the old disk.
func TestANewBackupDiskGetsABackupAtOnce(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	s := startServer(t, "--shards", "1", "--backup-to", to)
	awaitBackup := func() {
		t.Helper()
		eventually(t, "the directory has a backup", func() error {
			if found, err := filepath.Glob(filepath.Join(to, "*", "manifest.json")); len(found) == 0 {
				return fmt.Errorf("it has none (%w)", err)
			}
			return nil
		})
	}
	awaitBackup()
	s.awaitStatus(to)

	if err := os.Rename(to, to+".old"); err != nil {
		t.Fatal(err)
	}
	s.awaitStatus("not mounted")
	if err := errors.Join(os.Mkdir(to, 0o700), os.WriteFile(filepath.Join(to, ".rookery-backups"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	awaitBackup()
}

// Any node may make the next backup, so all need the key that the operator has kept.
func TestClusterShowsDifferentBackupKeys(t *testing.T) {
	t.Parallel()
	c, to := &cluster{t: t}, t.TempDir()
	for _, key := range []string{"the first node's long key", "the second node's long key"} {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
		c.add("--shards=1", "--backup-to", to, "--backup-key-file", file)
	}
	eventually(t, "the status lists the keys", func() error {
		if out := c.nodes[0].ctlOutput("status"); strings.Count(out, "\nbackup-key-file  key ") != 2 || strings.Contains(out, "long key") {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})
}
