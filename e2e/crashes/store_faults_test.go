//go:build linux

package crashes

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/faultfs"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// A node flushes its memtable when it stops, and the first sync of the manifest fails. It starts
// again with everything, also after a power cut.
func TestManifestSyncFailsOnce(t *testing.T) {
	t.Parallel()
	disk := harness.NewFaultDisk(t, seedtest.Seed(t))
	s := harness.NewServerIn(t, filepath.Join(disk.Dir, "data"), "--shards", "2", "--checkpoint-every", "50ms")
	s.Restart()
	p := traffic.Plant(t, s)
	awaitRowsWritten(s)
	var written, failed atomic.Bool
	disk.SetFault(func(op faultfs.Op, name string) syscall.Errno {
		if strings.HasPrefix(name, "MANIFEST") {
			written.CompareAndSwap(false, op == faultfs.Write)
			if op == faultfs.Sync && written.Load() && failed.CompareAndSwap(false, true) {
				return syscall.EIO
			}
		}
		return 0
	})
	s.Stop()
	s.AwaitLogged("error flushing memtable")
	disk.Cut(faultfs.Some)
	s.Restart()
	p.WantKept()
}

func awaitRowsWritten(s *harness.Server) {
	s.T.Helper()
	harness.Eventually(s.T, "the store has rows", func() error {
		if n, err := s.Measure("rookery_store_rows_written_total"); err != nil || n == 0 {
			return errors.Join(err, errors.New("not yet"))
		}
		return nil
	})
}

// Badger cannot create the table of a compaction. The node stops itself, and starts again with
// everything.
func TestCompactionCannotWrite(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "data")
	s := harness.NewServerIn(t, data, "--shards", "2", "--checkpoint-every", "50ms")
	s.Restart()
	p := traffic.Plant(t, s)
	p.AwaitOnDisk(s)
	p.Remove()
	// Each stop makes a table, and so does the start after a kill. Badger compacts five.
	for i := range 4 {
		s.Stop()
		s.Restart()
		s.People(1, fmt.Sprint("user", i))
		awaitRowsWritten(s)
	}
	s.Kill()
	// Directories take the next names, because a start removes stray files.
	taken := []string{filepath.Join(data, "store", "000006.sst"), filepath.Join(data, "store", "000007.sst")}
	for _, path := range taken {
		if err := os.Mkdir(path, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	s.Start()
	s.AwaitLogged("the restart loses nothing")
	harness.Eventually(t, "the node stops", func() error {
		if s.Alive() {
			return errors.New("it runs")
		}
		return nil
	})
	for _, path := range taken { // a full disk leaves empty files
		if err := errors.Join(os.Remove(path), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	s.Restart()
	s.AwaitLogged("correcting Badger's manifest")
	p.WantKept()
}

// describeTree lists everything that a write would change.
func describeTree(t *testing.T, dir string) string {
	t.Helper()
	var text strings.Builder
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		var data []byte
		if err == nil && info.Mode().IsRegular() {
			data, err = os.ReadFile(path)
		}
		if err == nil {
			fmt.Fprintf(&text, "%s %v %v %x\n", path, info.Mode(), info.Sys().(*syscall.Stat_t).Ctim, sha256.Sum256(data))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return text.String()
}

// The node was killed with rows in a table, in a memtable log and in the Raft log, whose end is
// torn. Recover reads them all, from a read-only mount or not, and changes nothing.
func TestRecoverOnlyReads(t *testing.T) {
	t.Parallel()
	from, readOnly := filepath.Join(t.TempDir(), "data"), t.TempDir()
	s := harness.NewServerIn(t, from, "--shards", "2")
	var tokens []string
	for i, every := range []string{"50ms", "50ms", "10m"} {
		s.Extra = []string{"--checkpoint-every", every}
		s.Restart()
		name := fmt.Sprint("marker", i)
		tokens = append(tokens, s.People(1, name)[name+"/1"])
		switch i {
		case 0:
			s.Stop()
		case 1:
			harness.Eventually(t, "a memtable log has the account", func() error {
				logs, err := filepath.Glob(filepath.Join(from, "store", "*.mem"))
				for _, path := range logs {
					if data, _ := os.ReadFile(path); strings.Contains(string(data), name) {
						return nil
					}
				}
				return errors.Join(err, errors.New("not yet"))
			})
			s.Kill()
			offlineRecover(t, from, tokens) // the next start flushes that log
		}
	}
	file := s.MediaClient(tokens[0]).UploadText("kept")
	if err := errors.Join(syscall.Mount(from, readOnly, "", syscall.MS_BIND, ""), syscall.Mount("", readOnly, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, "")); err != nil {
		t.Fatalf("mount: %v (this test needs root)", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(readOnly, 0) })
	harness.RunOffline(t, 1, "in use", "recover", "--from", readOnly)

	// The power fails in the middle of the append of a message.
	marks, marksErr := os.ReadFile(filepath.Join(from, "log", "LOG"))
	torn := strings.Repeat("torn", 2000)
	s.GroupDevice(t, tokens[0]).Do("POST /v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":"marker1"},"payload":%q}`, harness.NewID(), base64.StdEncoding.EncodeToString([]byte(torn))), nil)
	s.Kill()
	segments, _ := filepath.Glob(filepath.Join(from, "log", "*.seg"))
	data, err := os.ReadFile(segments[0])
	clear(data[(strings.Index(string(data), torn[:40])/512+2)*512:])
	if err := errors.Join(marksErr, err, os.WriteFile(segments[0], data, 0o600), os.WriteFile(filepath.Join(from, "log", "LOG"), marks, 0o600),
		os.MkdirAll(filepath.Join(from, "media", "tmp", "unfinished"), 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{from, readOnly} {
		offlineRecover(t, dir, tokens).MediaClient(tokens[2]).Expect(file, []byte("kept"))
	}
	s.Restart()
	s.AwaitLogged("truncated an unsynced write")
}

// offlineRecover recovers a directory into three shards, and starts the result.
func offlineRecover(t *testing.T, from string, tokens []string) *harness.Server {
	t.Helper()
	before, data := describeTree(t, from+"/"), t.TempDir()
	harness.RunOffline(t, 0, "2 of 2 shards", "recover", "--from", from, "--data", data, "--shards", "3", "--yes")
	if after := describeTree(t, from+"/"); after != before {
		t.Errorf("recover changed\n%s\ninto\n%s", before, after)
	}
	s := harness.NewServerIn(t, data)
	s.Restart()
	for _, token := range tokens {
		s.GroupDevice(t, token).Do("GET /v1/devices", "", nil)
	}
	return s
}
