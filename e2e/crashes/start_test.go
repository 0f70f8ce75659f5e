//go:build linux

package crashes

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// hangMount covers a folder with a file system that never answers, as a lost network mount.
func hangMount(t *testing.T, dir string) (repair func()) {
	t.Helper()
	device, err := syscall.Open("/dev/fuse", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err == nil {
		err = syscall.Mount("hung", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", device))
	}
	if err != nil {
		t.Fatalf("mount: %v (this test needs root)", err)
	}
	repair = sync.OnceFunc(func() {
		syscall.Close(device)
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(repair)
	return repair
}

// What a running node can do without, it does not need to start again. The status names each.
func TestARestartNeedsOnlyWhatServes(t *testing.T) {
	t.Parallel()
	mount, secrets := t.TempDir(), t.TempDir()
	turnSecret := filepath.Join(secrets, "turn")
	if err := os.WriteFile(turnSecret, []byte("a secret"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(mount, "backups"), 0o700); err != nil {
		t.Fatal(err)
	}
	s := harness.StartServer(t, "--shards=1", "--backup-to", filepath.Join(mount, "backups"), "--ice-servers=turn:127.0.0.1:1", "--turn-secret-file", turnSecret)
	token := s.People(1, "alice", "bob")["alice/1"]

	hangMount(t, mount)
	s.Stop()
	s.Restart()
	// Whoever looks up that folder after the node cannot even exit.
	s.AwaitStatus("its file system does not respond")
	s.Set("rate-sends", "20/100")
	harness.RunOffline(t, 0, "backup-to", append([]string{"config"}, s.Args[1:]...)...)

	hangMount(t, secrets)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	s.Stop()
	s.Extra = []string{"--metrics-listen", taken.Addr().String()}
	s.Restart()
	s.AwaitSend(token, "order")
	for _, missing := range []string{"without a file (turn-secret-file", "serves no metrics"} {
		s.AwaitStatus(missing)
	}
}

// A node needs no reserve to start. Where even Badger has no room, it refuses clearly and loses nothing.
func TestStartOnANearlyFullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=200m"); err != nil {
		t.Fatalf("mount: %v (this test needs root)", err)
	}
	t.Cleanup(func() { // runs after the server's cleanup, which is registered later
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	s := harness.NewServerIn(t, filepath.Join(dir, "data"), "--shards=1", "--disk-reserve=16MiB")
	s.Restart()
	token := s.People(1, "alice", "bob")["alice/1"]
	s.Kill()

	ballast := filepath.Join(dir, "ballast")
	harness.FillDisk(t, ballast)
	leaveFree := func(more int64) {
		info, err := os.Stat(ballast)
		if err == nil {
			err = os.Truncate(ballast, info.Size()-more)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	leaveFree(1 << 20)
	harness.RunOffline(t, 1, "needed to open it", s.Args...)

	leaveFree(6 << 20)
	s.Start()
	s.AwaitLogged("Raft log opened")
	harness.Eventually(t, "the node serves", func() error {
		_, _, err := s.Status()
		return err
	})
	s.AwaitSend(token, "order")
	s.AwaitStatus("its disk is full")
}

// A start that waits must not keep a service manager waiting too.
func TestASignalEndsAStartThatWaits(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "secret")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	s := harness.NewServer(t, "--shards=1", "--webhook-secret-file", pipe)
	s.Start()
	s.AwaitLogged("startup waits until another process writes to it")
	if s.Stop(); !s.Process.ProcessState.Success() || !strings.Contains(s.Logged(), "before the start has finished") {
		t.Errorf("the node ended with %v", s.Process.ProcessState)
	}
}
