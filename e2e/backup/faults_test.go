//go:build linux

package backup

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

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A full disk, the node's or the destination's, ends a backup soon and with the cause.
func TestBackupOnFullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=256m"); err != nil {
		t.Fatalf("mount: %v (this test needs root)", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) })
	s := harness.NewServerIn(t, filepath.Join(dir, "data"), "--disk-reserve", "16MiB", "--shards", "2")
	s.Restart()
	token, id := harness.SendToBob(s, s.People(1, "alice", "bob"))
	other := harness.StartServer(t, "--shards", "1")
	harness.FillDisk(t, filepath.Join(dir, "ballast"))
	saved, began := t.TempDir(), time.Now()
	s.CtlFails("free space on its disk", "backup", "--to", saved)
	other.CtlFails("no space left", "backup", "--to", filepath.Join(dir, "backup"))
	if took := time.Since(began); took > 20*time.Second {
		t.Errorf("the errors took %v", took)
	}
	if err := os.Remove(filepath.Join(dir, "ballast")); err != nil {
		t.Fatal(err)
	}
	s.WaitReady()
	s.Ctl("backup", "--to", saved)
	harness.ExpectWaiting(t, token, id, saved)
}

// A schedule keeps two backups in a bucket with Object Lock, beside the media and a manual backup.
// The status names the newest.
func TestScheduledBackupsInLockedBucket(t *testing.T) {
	t.Parallel()
	s3, mode, days, unit := harness.StartS3(t), minio.Compliance, uint(1), minio.Days
	if err := s3.Client.MakeBucket(t.Context(), "locked", minio.MakeBucketOptions{ObjectLocking: true}); err != nil {
		t.Fatal(err)
	}
	if err := s3.Client.SetObjectLockConfig(t.Context(), "locked", &mode, &days, &unit); err != nil {
		t.Fatal(err)
	}
	key := s3.KeyFile("correct horse battery staple")
	reach := []string{"--key-file", key, "--s3-endpoint", "http://" + s3.Address, "--s3-style", "path", "--s3-access-key-file", s3.KeyFile(harness.S3Key), "--s3-secret-file", s3.KeyFile(harness.S3Secret)}
	s := harness.StartServer(t, append(s3.Flags(), "--media-store", "s3://locked/media", "--shards", "2",
		"--backup-to", "s3://locked", "--backup-every", "1s", "--backup-keep", "2", "--backup-key-file", key)...)
	tokens := s.People(1, "alice", "bob")
	token, id := harness.SendToBob(s, tokens)
	s.MediaClient(token).Upload("", "image/png", []byte("picture"))
	s.Ctl(append([]string{"backup", "--to", "s3://locked/manual"}, reach...)...)

	var seen []string
	harness.Eventually(t, "old backups are pruned", func() error {
		var st struct{ Backup struct{ Node, Location any } }
		out, err := s.Operator([]string{"status", "--json"})
		if err != nil || json.Unmarshal([]byte(out), &st) != nil || st.Backup.Node != 1.0 {
			return fmt.Errorf("%w: %s", err, out)
		}
		seen = slices.Compact(append(seen, fmt.Sprint(st.Backup.Location)))
		var folders []string
		for object := range s3.Client.ListObjectsIter(t.Context(), "locked", minio.ListObjectsOptions{Recursive: true}) {
			folder, _, _ := strings.Cut(object.Key, "/")
			if !strings.HasPrefix(folder, harness.LeaseFolder) {
				folders = slices.Compact(append(folders, folder))
			}
		}
		if len(seen) < 3 || len(folders) != 4 || !slices.Equal(folders[2:], []string{"manual", "media"}) {
			return fmt.Errorf("after %q the bucket has %q", seen, folders)
		}
		return nil
	})
	s.Kill()
	harness.ExpectWaiting(t, token, id, append(seen[len(seen)-1:], reach...)...)
}

// Wrong settings stop a first start. A destination that breaks later is in the status and the metrics.
func TestScheduledBackupFails(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	to, data := filepath.Join(dir, "backups"), filepath.Join(dir, "data")
	s := harness.NewServerIn(t, data, "--shards", "1", "--backup-to", to, "--backup-every", "1s")
	if err := os.Symlink(data, filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		code              int
		want, flag, value string
	}{
		{2, "backup-keep", "--backup-keep", "0"}, {2, "backup-every", "--backup-every", "500ms"}, {2, "no such file", "--backup-key-file", to},
		{2, "no effect", "--backup-to", ""}, {2, "only supported URL", "--backup-to", "gs://box"}, {1, "backup-s3-endpoint", "--backup-to", "s3://box"},
		{1, "inside the data directory", "--backup-to", filepath.Join(dir, "link", "b")}, {1, "not a directory", "--backup-to", harness.Binary()},
	} {
		harness.RunOffline(t, c.code, c.want, append(slices.Clone(s.Args), c.flag, c.value)...)
	}

	s.Restart()
	s.AwaitStatus("does not exist, so its disk may not be mounted")
	if err := os.Mkdir(to, 0o700); err != nil { // it fails if the node has created the directory
		t.Fatal(err)
	}
	expect := func(failed float64, want string) {
		t.Helper()
		harness.Eventually(t, "the status says "+want, func() error {
			if out, _ := s.Operator([]string{"status"}); !strings.Contains(out, want) {
				return fmt.Errorf("it says %s", out)
			}
			return s.Metric("rookery_backup_schedule_failed", failed)
		})
	}
	expect(0, "by node 1, in "+to)
	expect(0, "on the same disk as its data")

	// The disk is unmounted, which leaves nothing or an empty mount point. Neither gets a backup.
	away := filepath.Join(dir, "away")
	s.Stop()
	if err := os.Rename(to, away); err != nil {
		t.Fatal(err)
	}
	s.Start()
	expect(1, "not mounted")
	if err := os.Mkdir(to, 0o700); err != nil {
		t.Fatal(err)
	}
	failures := strings.Count(s.Logged(), "the scheduled backup has failed")
	harness.Eventually(t, "another backup is tried", func() error {
		if strings.Count(s.Logged(), "the scheduled backup has failed") == failures {
			return errors.New("none has failed")
		}
		return nil
	})
	s.CtlFails("not mounted", "status", "--check")

	// Both calls fail if the node has written to the mount point.
	if err := errors.Join(os.Remove(to), os.Rename(away, to)); err != nil {
		t.Fatal(err)
	}
	s.Ctl("status", "--check", "--wait", "1m")
}

// A backup on the data's disk fails while the node still has room for its checkpoints.
func TestBackupsLeaveTheDiskReserve(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	s := harness.StartServer(t, "--shards", "1", "--disk-reserve", harness.ReserveThatNearlyFills(t), "--backup-to", to)
	harness.Eventually(t, "the status names the cause", func() error {
		if out := s.CtlOutput("status"); !strings.Contains(out, "does not fit on the node's data disk") {
			return errors.New(out)
		}
		return nil
	})
	s.CtlFails("does not fit on the node's data disk", "backup", "--to", filepath.Join(to, "manual"))
	if left, err := os.ReadDir(to); err != nil || len(left) != 2 {
		t.Errorf("want only the marker and the lease: %v, %v", left, err)
	}
	harness.SendToBob(s, s.People(1, "alice", "bob"))
}

// The status must not go on naming a backup that was on the old disk.
func TestANewBackupDiskGetsABackupAtOnce(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	s := harness.StartServer(t, "--shards", "1", "--backup-to", to)
	awaitBackup := func() {
		t.Helper()
		harness.Eventually(t, "the directory has a backup", func() error {
			if found, err := filepath.Glob(filepath.Join(to, "*", "manifest.json")); len(found) == 0 {
				return fmt.Errorf("it has none (%w)", err)
			}
			return nil
		})
	}
	awaitBackup()
	s.AwaitStatus(to)

	if err := os.Rename(to, to+".old"); err != nil {
		t.Fatal(err)
	}
	s.AwaitStatus("not mounted")
	if err := errors.Join(os.Mkdir(to, 0o700), os.WriteFile(filepath.Join(to, ".rookery-backups"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	awaitBackup()
}

// Any node may make the next backup, so all need the key that the operator has kept.
func TestClusterShowsDifferentBackupKeys(t *testing.T) {
	t.Parallel()
	c, to := &harness.Cluster{T: t}, t.TempDir()
	for _, key := range []string{"the first node's long key", "the second node's long key"} {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, []byte(key), 0o600); err != nil {
			t.Fatal(err)
		}
		c.Add("--shards=1", "--backup-to", to, "--backup-key-file", file)
	}
	harness.Eventually(t, "the status lists the keys", func() error {
		if out := c.Nodes[0].CtlOutput("status"); strings.Count(out, "\nbackup-key-file  key ") != 2 || strings.Contains(out, "long key") {
			return fmt.Errorf("it says %s", out)
		}
		return nil
	})
}
