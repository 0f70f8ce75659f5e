//go:build linux

package harness

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// RunOffline runs the rookery binary with args. The command must exit with the given code, and its output must contain
// want.
func RunOffline(t *testing.T, code int, want string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), Binary(), args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
		t.Fatalf("%q: %v, want exit code %d and %q:\n%s", args, err, code, want, out)
	}
	if strings.Contains(string(out), "these actors fail") {
		t.Errorf("%q:\n%s", args, out)
	}
}

// AdminAddress returns the value of --admin.
func (s *Server) AdminAddress() string { return s.Args[slices.Index(s.Args, "--admin")+1] }

// Ask decodes the JSON at a path of the admin API.
func (s *Server) Ask(path string, into any) error {
	response, err := s.Admin().Get("http://admin" + path)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(into)
}

// DiskErrors returns the sum of two metrics: the gauge for a broken Raft log, and the number of failed checkpoints.
func (s *Server) DiskErrors() float64 {
	s.T.Helper()
	total := 0.0
	for _, name := range []string{"rookery_raftlog_broken", "rookery_shard_checkpoint_errors_total"} {
		n, err := s.Measure(name)
		if err != nil {
			s.T.Fatal(err)
		}
		total += n
	}
	return total
}

// CtlOutput runs `rookery ctl`, which must succeed, and returns its trimmed standard output.
func (s *Server) CtlOutput(args ...string) string {
	s.T.Helper()
	var faults strings.Builder
	cmd := exec.Command(Binary(), append([]string{"ctl", "--admin", s.AdminAddress()}, args...)...)
	cmd.Stderr = &faults
	out, err := cmd.Output()
	if err != nil {
		s.T.Fatalf("ctl %v: %v: %s", args, err, &faults)
	}
	return strings.TrimSpace(string(out))
}

// Ctl runs a `rookery ctl` command, which must succeed.
func (s *Server) Ctl(args ...string) {
	s.T.Helper()
	if output, err := s.Operator(args); err != nil {
		s.T.Fatalf("ctl %s: %v: %s", strings.Join(args, " "), err, output)
	}
}

// CtlFails runs a `rookery ctl` command, which must fail with the given reason.
func (s *Server) CtlFails(why string, args ...string) {
	s.T.Helper()
	output, err := s.Operator(args)
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) || !strings.Contains(output, why) {
		s.T.Errorf("ctl %s: %v, %q; it should fail with %q", strings.Join(args, " "), err, output, why)
	}
	s.T.Logf("refused: %s", strings.TrimSpace(output))
}

// Operator runs `rookery ctl` with these arguments, and returns all that it prints.
func (s *Server) Operator(args []string) (output string, err error) {
	ctx, cancel := context.WithTimeout(s.T.Context(), MoveTimeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, Binary(), append([]string{"ctl", "--admin", s.AdminAddress()}, args...)...).CombinedOutput()
	return string(out), err
}

// Restore restores a backup into a new data directory, and restarts the server there with its old address. The caller must
// have killed the server.
func (s *Server) Restore(saved string, flags ...string) {
	s.T.Helper()
	data := s.T.TempDir()
	RunOffline(s.T, 0, "intact", append([]string{"restore", "--from", saved, "--data", data}, flags...)...)
	nextEra := time.After(time.Second) // eras are counted in seconds
	s.Args[slices.Index(s.Args, "--data")+1] = data
	s.Restart()
	<-nextEra
}

// APIKey creates an API key with `rookery ctl`, and returns the key.
func (s *Server) APIKey() string {
	s.T.Helper()
	out, err := s.Operator([]string{"api-key", "create", "backend"})
	if err != nil {
		s.T.Fatalf("ctl api-key create: %v: %s", err, out)
	}
	return strings.TrimSpace(out)
}

// Admin returns an HTTP client that connects to the admin socket.
func (s *Server) Admin() *http.Client {
	socket := s.Args[slices.Index(s.Args, "--admin")+1]
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}}
}

// Ready checks /readyz on the admin socket, which does not use TLS.
func (s *Server) Ready() error {
	response, err := s.Admin().Get("http://admin/readyz")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

// Metric returns an error unless the server's metric has the wanted value.
func (s *Server) Metric(name string, want float64) error {
	got, err := s.Measure(name)
	if err == nil && got != want {
		err = fmt.Errorf("%s is %v", name, got)
	}
	return err
}

// Measure returns the value of a metric. The name includes the labels.
func (s *Server) Measure(name string) (float64, error) {
	response, err := s.Admin().Get("http://admin/metrics")
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		if value, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			return strconv.ParseFloat(value, 64)
		}
	}
	return 0, fmt.Errorf("%s is not among the metrics", name)
}

// LiveHeap forces a garbage collection and returns the server's heap in use, in bytes.
func (s *Server) LiveHeap() int {
	s.T.Helper()
	response, err := s.Admin().Get("http://admin/debug/pprof/heap?gc=1")
	if err != nil {
		s.T.Fatal(err)
	}
	if err := response.Body.Close(); err != nil {
		s.T.Fatal(err)
	}
	bytes, err := s.Measure("go_memstats_heap_alloc_bytes")
	if err != nil {
		s.T.Fatal(err)
	}
	return int(bytes)
}
