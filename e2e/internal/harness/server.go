//go:build linux

package harness

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// Server is the real binary with a data directory of its own. It keeps its
// port across restarts.
type Server struct {
	T       *testing.T
	Address string
	Front   string // proxy that checks REST exchanges against docs/openapi.yaml
	Args    []string
	Extra   []string // flags for the next start only
	Begin   func(*exec.Cmd) error
	Log     *os.File
	Process *exec.Cmd
	Ended   chan struct{} // closed when process has ended

	// DefaultRegistration leaves the server's registration mode at its default. If it is false, Start passes
	// `--registration=open`, which a flag in Args or Extra can override.
	DefaultRegistration bool
}

// NewServer prepares a server without starting it; more are flags of `serve`.
func NewServer(t *testing.T, more ...string) *Server {
	t.Helper()
	return NewServerIn(t, filepath.Join(t.TempDir(), "data"), more...)
}

// NewServerIn is NewServer with a given data directory.
func NewServerIn(t *testing.T, data string, more ...string) *Server {
	t.Helper()
	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "server.log"))
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{T: t, Address: FreeAddress(t), Begin: (*exec.Cmd).Start, Log: log}
	s.Front = witnessed(t, s.Address)
	s.Args = append([]string{"serve", "--data", data, "--listen", s.Address, "--admin", filepath.Join(dir, "admin.sock")}, more...)
	t.Cleanup(func() {
		if s.Alive() {
			s.expectNoReadsOnLoops()
			s.Kill()
		}
		// A node keeps running after it quarantines a faulty actor, so the test's other checks could miss the fault.
		if _, line, found := strings.Cut(s.Logged(), "quarantined an actor"); found && !strings.Contains(t.Name(), "Quarantine") {
			t.Errorf("the node has quarantined an actor: %.2000s", line)
		}
		if t.Failed() {
			s.showLog()
		}
		log.Close()
	})
	return s
}

// StartServer starts a server and waits until it is ready.
func StartServer(t *testing.T, more ...string) *Server {
	t.Helper()
	s := NewServer(t, more...)
	s.Start()
	s.WaitReady()
	return s
}

// URL returns a REST URL whose exchanges are checked against docs/openapi.yaml.
func (s *Server) URL(path string) string { return s.Front + path }

// WS returns the URL of the WebSocket.
func (s *Server) WS() string { return "ws://" + s.Address + "/v1/ws" }

// Start starts the process and does not wait for it to be ready.
func (s *Server) Start() {
	s.T.Helper()
	args := slices.Concat(s.Args, s.Extra)
	if !s.DefaultRegistration {
		args = slices.Insert(args, 1, "--registration=open") // a later --registration flag overrides this default
	}
	fmt.Fprintf(s.Log, "\n==== start %s\n", strings.Join(args, " "))
	cmd := exec.Command(Binary(), args...)
	cmd.Stdout, cmd.Stderr = s.Log, s.Log
	// The server dies with the test, however that ends.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := s.Begin(cmd); err != nil {
		s.T.Fatalf("start the server: %v", err)
	}
	ended := make(chan struct{})
	go func() {
		err := cmd.Wait()
		fmt.Fprintf(s.Log, "==== ended: %v\n", err)
		close(ended)
	}()
	s.Process, s.Ended = cmd, ended
}

// expectNoReadsOnLoops fails the test if an event loop has read the store. A node that a test has
// paused or broken need not answer.
func (s *Server) expectNoReadsOnLoops() {
	client := s.Admin()
	client.Timeout = time.Second
	response, err := client.Get("http://admin/metrics")
	if err != nil {
		return
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, `rookery_store_reads_total{by="loop"`) && strings.HasSuffix(line, "\n") && !strings.HasSuffix(line, " 0\n") {
			s.T.Errorf("an event loop has read the store: %s", line)
		}
	}
}

// Alive reports whether the process runs.
func (s *Server) Alive() bool {
	if s.Process == nil {
		return false
	}
	select {
	case <-s.Ended:
		return false
	default:
		return true
	}
}

// WaitReady waits for /readyz. On timeout it makes the server dump its goroutines to the log.
func (s *Server) WaitReady() {
	s.T.Helper()
	ready := false
	defer func() {
		if !ready && s.Alive() && s.Process.Process.Signal(syscall.SIGQUIT) == nil {
			select {
			case <-s.Ended:
			case <-time.After(5 * time.Second):
			}
		}
	}()
	// After a crash, four stores on the faulty disk take about 25 s to open under the race detector.
	Within(s.T, 3*WaitTimeout, "the server is ready", func() error {
		if !s.Alive() {
			s.T.Fatal("the server ended instead of getting ready")
		}
		resp, err := http.Get("http://" + s.Address + "/readyz")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			body, _ := io.ReadAll(resp.Body)
			return fmt.Errorf("readyz: %s %s", resp.Status, body)
		}
		return nil
	})
	ready = true
}

// Kill simulates a crash with SIGKILL.
func (s *Server) Kill() {
	s.T.Helper()
	if !s.Alive() {
		s.T.Error("the server had ended before it was killed")
		return
	}
	if err := s.Process.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		s.T.Fatal(err)
	}
	<-s.Ended
}

// Stop shuts the server down with SIGTERM, as an operator does.
func (s *Server) Stop() {
	s.T.Helper()
	if err := s.Process.Process.Signal(syscall.SIGTERM); err != nil {
		s.T.Fatal(err)
	}
	select {
	case <-s.Ended:
	case <-time.After(20 * time.Second):
		s.T.Fatal("the server did not end within 20 s of SIGTERM")
	}
}

// Restart starts the server again and waits until it is ready.
func (s *Server) Restart() {
	s.T.Helper()
	s.Start()
	s.WaitReady()
}

// Logged returns the server's log so far.
func (s *Server) Logged() string {
	text, err := os.ReadFile(s.Log.Name())
	if err != nil {
		s.T.Fatal(err)
	}
	return string(text)
}

func (s *Server) showLog() {
	text, err := os.ReadFile(s.Log.Name())
	if err != nil {
		s.T.Log(err)
		return
	}
	const most = 16 << 10
	if len(text) > most {
		text = append([]byte("...\n"), text[len(text)-most:]...)
	}
	s.T.Logf("server log:\n%s", bytes.TrimSpace(text))
	// If CI asks for it, keep a full copy outside the temporary directory.
	if dir := os.Getenv("E2E_LOGS"); dir != "" {
		if whole, err := os.ReadFile(s.Log.Name()); err == nil {
			_ = os.WriteFile(filepath.Join(dir, strings.ReplaceAll(s.T.Name(), "/", "-")+".log"), whole, 0o600)
		}
	}
}

// ReserveThatNearlyFills returns a disk-reserve value such that the disk's free space is between one and two times the reserve.
func ReserveThatNearlyFills(t *testing.T) string {
	t.Helper()
	const maxReserve = 1 << 40
	var disk syscall.Statfs_t
	err := syscall.Statfs(t.TempDir(), &disk)
	free := disk.Bavail * uint64(disk.Bsize)
	if err != nil || free > maxReserve {
		t.Skipf("no disk-reserve makes this disk nearly full: %d bytes, %v", free, err)
	}
	return fmt.Sprint(free / 4 * 3)
}

// UnlimitedSends lifts the send rate limit, for tests in which one client sends to every user at
// once and retries until accepted. That client would otherwise be throttled, and the test would
// measure the throttle.
const UnlimitedSends = "--rate-sends=1000000/1000000"

// DataDir returns the value of --data.
func (s *Server) DataDir() string { return s.Args[slices.Index(s.Args, "--data")+1] }

// AwaitLogged waits until the log contains the text.
func (s *Server) AwaitLogged(text string) {
	s.T.Helper()
	Eventually(s.T, "the log says: "+text, func() error {
		if !strings.Contains(s.Logged(), text) {
			return errors.New("not yet")
		}
		return nil
	})
}

// LogTail returns what the server has logged since its last start.
func (s *Server) LogTail() string {
	text := s.Logged()
	return text[max(0, strings.LastIndex(text, "==== start ")):]
}

// LeaseFolder is the name prefix of the directory that holds a cluster's lease on a shared storage location.
const LeaseFolder = ".rookery-lease-"

// Flag returns the argument that follows a flag of the server's command line.
func (s *Server) Flag(name string) string { return s.Args[slices.Index(s.Args, name)+1] }
