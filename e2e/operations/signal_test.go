//go:build linux

package operations

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// A node outlives the reader of its log, and still shuts down in order.
func TestClosedLogPipe(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	r.Close()
	s := harness.NewServer(t, "--shards", "1")
	s.Begin = func(cmd *exec.Cmd) error {
		cmd.Stdout, cmd.Stderr = w, w
		return cmd.Start()
	}
	s.Restart()
	if s.Stop(); !s.Process.ProcessState.Success() {
		t.Errorf("the node ended with %v", s.Process.ProcessState)
	}
}

// SIGUSR1 and SIGUSR2 do nothing, and SIGHUP drains the node. Under systemd, the node then exits with a code that
// requests a restart, and it prints no tutorial to the journal.
func TestSignals(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the node would inherit that SIGHUP is ignored")
	}
	for _, c := range []struct {
		invocation string
		last       syscall.Signal
		exitCode   int
	}{{"", syscall.SIGHUP, 0}, {"1", syscall.SIGHUP, 75}, {"1", syscall.SIGTERM, 0}} {
		s := harness.NewServer(t, "--shards", "1")
		s.Begin = func(cmd *exec.Cmd) error {
			cmd.Env = append(cmd.Environ(), "INVOCATION_ID="+c.invocation, "JOURNAL_STREAM=")
			return cmd.Start()
		}
		s.Restart()
		s.AwaitLogged("Rookery is up")
		for _, sig := range []syscall.Signal{syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGPIPE, c.last} {
			s.WaitReady()
			if err := s.Process.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
		}
		harness.Eventually(t, "the node ends", func() error {
			if s.Alive() {
				return os.ErrExist
			}
			return nil
		})

		if s.Process.ProcessState.ExitCode() != c.exitCode || !strings.Contains(s.Logged(), "shutting down") {
			t.Errorf("%+v: the node ended with %v", c, s.Process.ProcessState)
		}
		if tutorial := strings.Contains(s.Logged(), "To chat without a browser"); tutorial != (c.invocation == "") {
			t.Errorf("%+v: it prints the tutorial: %v", c, tutorial)
		}
	}
}

// A node ignores SIGHUP if its new configuration would keep it from starting again. `rookery config` reports the same
// fault.
func TestAReloadWithAFaultKeepsTheNode(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("the node would inherit that SIGHUP is ignored")
	}
	file := fileWith(t, "registration: invite")
	s := harness.NewServer(t, "--shards=1", "--log-format=json", "--config", file)
	s.DefaultRegistration = true
	s.Restart()
	s.AwaitLogged(`"msg":"Rookery is up"`)
	reloadWith := func(text string) {
		if err := errors.Join(os.WriteFile(file, []byte(text), 0o600), s.Process.Process.Signal(syscall.SIGHUP)); err != nil {
			t.Fatal(err)
		}
	}

	cert, _ := harness.SelfSigned(t)
	_, oldKey := harness.SelfSigned(t)
	notFound := httptest.NewServer(http.NotFoundHandler())
	defer notFound.Close()
	secret := "webhook-secret-file: " + harness.NewEventReceiver(t, 1000).Flags[5]
	for fault, text := range map[string]string{
		"issuer-keys: read the key set":      "issuer: https://id.example\nissuer-keys: " + notFound.URL,
		"before-send-url: the URL responded": secret + "\nbefore-send-url: " + notFound.URL,
		"address already in use":             "metrics-listen: " + notFound.Listener.Addr().String(),
		"no other node has the role":         "roles: data",
		"backup-key-file: stat":              "backup-to: " + t.TempDir() + "\nbackup-key-file: " + cert + ".gone",
		"did you mean registration":          "registraton: closed",
		"does not match":                     "tls-cert: " + cert + "\ntls-key: " + oldKey,
		"not a file of webhook secrets":      "webhook-secret-file: " + cert,
		"inside the data directory":          "backup-to: " + s.DataDir() + "/backups",
	} {
		reloadWith(text)
		s.AwaitLogged(fault)
		s.WaitReady()
		harness.RunOffline(t, 2, fault, append([]string{"config"}, s.Args[1:]...)...)
		harness.RunOffline(t, 2, fault, append([]string{"config", "--reload"}, s.Args[1:]...)...)
	}

	// `rookery config` can check any file against the running node. With --reload, it accepts only the file that the
	// node was started with.
	harness.RunOffline(t, 2, "address already in use", slices.Concat([]string{"config"}, s.Args[1:], []string{"--config", fileWith(t, "metrics-listen: "+notFound.Listener.Addr().String())})...)
	harness.RunOffline(t, 2, "was not started with", slices.Concat([]string{"config", "--reload"}, s.Args[1:], []string{"--config", fileWith(t, "zone: a")})...)
	used := harness.StartServer(t, "--shards=1")
	used.Stop()
	harness.RunOffline(t, 2, "no node runs in", "config", "--reload", "--data", used.DataDir())

	if err := os.WriteFile(file, []byte("registration: closed"), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.RunOffline(t, 0, "registration: closed", append([]string{"config", "--reload"}, s.Args[1:]...)...)
	if runtime.GOOS == "linux" { // the unit's command lacks the node's --data
		reload := exec.CommandContext(t.Context(), harness.Binary(), "config", "--reload", "--config", file)
		reload.Env = append(os.Environ(), fmt.Sprint("MAINPID=", s.Process.Process.Pid))
		if out, err := reload.CombinedOutput(); err != nil {
			t.Errorf("under systemd: %v\n%s", err, out)
		}
	}

	reloadWith("registration: closed")
	(&traffic.Director{T: t}).AwaitEnd(s, 0, "shutting down")
}

// An operator who presses Ctrl-C again learns how to stop the node sooner.
func TestSecondSignalExplains(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "1")
	s.Listener(s.CreateUser("alice")) // it does not answer the close frame, so the node waits
	for _, logged := range []string{"shutting down", "kill -9"} {
		if err := s.Process.Process.Signal(syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		s.AwaitLogged(logged)
	}
}
