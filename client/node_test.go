package client_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/cheaphash"
	"github.com/rookery-im/rookery/internal/testing/nettest"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// testTimeout is how long a test waits for what must come.
const testTimeout = time.Minute

func TestMain(m *testing.M) {
	// Every example starts a server, and an example cannot skip itself.
	flag.Parse()
	if testing.Short() {
		skip := flag.Lookup("test.skip").Value
		if err := skip.Set(strings.TrimSuffix("^Example|"+skip.String(), "|")); err != nil {
			panic(err)
		}
	}

	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		os.RemoveAll(buildDir())
		os.Exit(code)
	}))
}

// binary builds a server with cheap password hashes, once for all tests of the process.
var binary = sync.OnceValues(func() (string, error) {
	if *otherServer != "" {
		return *otherServer, nil
	}
	if err := dependOnServerSource(); err != nil {
		return "", err
	}
	path := filepath.Join(buildDir(), "rookery")
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w "+cheaphash.LinkerFlag, "-o", path, "../cmd/rookery")
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // as in make build, so that nothing is compiled again
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the server: %w\n%s", err, out)
	}
	return path, nil
})

// dependOnServerSource reads the folders of the server's packages. go test then notices a change in
// them, and does not repeat a cached result.
func dependOnServerSource() error {
	folders, err := exec.Command("go", "list", "-deps", "-f", "{{if and .Module .Module.Main}}{{.Dir}}\n{{end}}", "../cmd/rookery").Output()
	if err != nil {
		return fmt.Errorf("list the server's packages: %w", err)
	}
	for folder := range strings.Lines(string(folders)) {
		if _, err := os.ReadDir(strings.TrimSuffix(folder, "\n")); err != nil {
			return err
		}
	}
	return nil
}

func buildDir() string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("rookery-client-test-%d", os.Getpid()))
}

// node is a real server with a data directory of its own. It keeps its port.
type node struct {
	t       testing.TB
	path    string
	address string
	dir     string
	args    []string
	process *exec.Cmd
	ended   chan struct{}
}

func newNode(t testing.TB, more ...string) *node {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a server")
	}
	path, err := binary()
	if err != nil {
		t.Fatal(err)
	}
	n := &node{t: t, path: path, address: nettest.FreeAddress(t), dir: t.TempDir()}
	n.args = append([]string{
		"serve", "--data", filepath.Join(n.dir, "data"), "--listen", n.address, "--shards", "4", "--admin", nettest.SocketPath(t, "admin.sock"),
		"--registration", "open",
	}, more...)
	n.start()
	t.Cleanup(func() {
		n.kill()
		if t.Failed() {
			if text, err := os.ReadFile(filepath.Join(n.dir, "log")); err == nil {
				t.Logf("server log:\n%s", text[max(0, len(text)-2<<10):])
			}
		}
	})
	return n
}

func (n *node) url() string { return "http://" + n.address }

// start starts the process and waits until it serves.
func (n *node) start() {
	n.t.Helper()
	log, err := os.OpenFile(filepath.Join(n.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		n.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(n.path, n.args...)
	cmd.Stdout, cmd.Stderr = log, log
	// The variables of these tests are no settings of the server's.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROOKERY_") })
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(ended)
	}()
	n.process, n.ended = cmd, ended
	waittest.For(n.t, "the server is ready", func() error {
		select {
		case <-ended:
			n.t.Fatal("the server ended")
		default:
		}
		resp, err := http.Get(n.url() + "/readyz")
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			return errors.New(resp.Status)
		}
		return nil
	})
	http.DefaultClient.CloseIdleConnections()
}

// kill -9.
func (n *node) kill() {
	_ = n.process.Process.Kill()
	<-n.ended
}

// stop by SIGTERM: the node sends its clients away first.
func (n *node) stop() {
	n.t.Helper()
	if err := n.process.Process.Signal(syscall.SIGTERM); err != nil {
		n.t.Fatal(err)
	}
	select {
	case <-n.ended:
	case <-time.After(testTimeout):
		n.t.Fatal("the server did not end when it was told to")
	}
}

// person is a registered user's Config.
func (n *node) person(user string) client.Config {
	n.t.Helper()
	cfg := client.Config{URL: n.url(), User: user, Password: "correct horse", DeviceName: "test"}
	if err := client.Register(n.t.Context(), cfg, user); err != nil {
		n.t.Fatal(err)
	}
	return cfg
}

func open(t testing.TB, cfg client.Config) *client.Client {
	t.Helper()
	c, err := client.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// next waits for an event of a type, and passes over the others.
func next[E client.Event](t testing.TB, c *client.Client) E {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for {
		e, err := c.Next(ctx)
		if err != nil {
			var want E
			t.Fatalf("waiting for %T: %v", want, err)
		}
		if e, ok := e.(E); ok {
			return e
		}
	}
}
