//go:build linux && deploy

package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

const deploySecret = "a secret that all nodes of this test share\n"

// container runs the image without a container engine: on a host of a private network, in a copy
// of the image's files, and with the image's user, environment and entry point.
type container struct {
	*harness.Server
	network *harness.Network
	host    int
	root    string
	config  containerConfig
}

type containerConfig struct {
	User                 string
	Env, Entrypoint, Cmd []string
}

// newContainer prepares a container of the image that make deploy-check has built.
func newContainer(t *testing.T, w *harness.Network, host int) *container {
	t.Helper()
	var image struct {
		OCIv1 struct{ Config containerConfig }
	}
	if err := json.Unmarshal([]byte(os.Getenv("E2E_IMAGE")), &image); err != nil {
		t.Fatal("run this test by make deploy-check: ", err)
	}
	c := &container{network: w, host: host, root: filepath.Join(t.TempDir(), "root"), config: image.OCIv1.Config}
	toolOutput(t, "cp", "-al", os.Getenv("E2E_IMAGE_ROOT"), c.root)
	toolOutput(t, "install", "-d", c.root+"/proc", c.root+"/dev")
	toolOutput(t, "cp", "-a", "/dev/null", c.root+"/dev")
	c.Server = harness.NewServer(t)
	c.Begin = func(cmd *exec.Cmd) error {
		inside := c.command(slices.Concat(c.config.Entrypoint, c.config.Cmd)...)
		cmd.Path, cmd.Args, cmd.Env = inside.Path, inside.Args, inside.Env
		return cmd.Start()
	}
	return c
}

// command returns a command that runs in the container.
func (c *container) command(args ...string) *exec.Cmd {
	user, group, _ := strings.Cut(c.config.User, ":")
	cmd := exec.Command("ip", append([]string{"netns", "exec", c.network.Host(c.host),
		"unshare", "--mount-proc", "--root", c.root, "--setuid", user, "--setgid", group}, args...)...)
	cmd.Env = c.config.Env
	return cmd
}

func (c *container) exec(args ...string) {
	c.T.Helper()
	if out, err := c.command(args...).CombinedOutput(); err != nil {
		c.T.Fatalf("%v: %v: %s", args, err, out)
	}
}

// invite returns an invitation, which the image needs by default.
func (c *container) invite() string {
	c.T.Helper()
	out, err := c.command("rookery", "ctl", "invite").CombinedOutput()
	if err != nil {
		c.T.Fatalf("ctl invite: %v: %s", err, out)
	}
	link, _, _ := strings.Cut(string(out), " ")
	return link
}

// mount adds a file that the container can only read.
func (c *container) mount(path, text string) {
	c.T.Helper()
	path = filepath.Join(c.root, path)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o444)); err != nil {
		c.T.Fatal(err)
	}
}

// awaitCluster waits until the cluster has so many members, is fully replicated, and has no leader left to move.
func (c *container) awaitCluster(members int) {
	c.T.Helper()
	harness.Within(c.T, 4*harness.WaitTimeout, "the cluster is complete", func() error {
		if !c.Alive() {
			c.T.Fatal("the node has exited")
		}
		var st harness.ClusterStatus
		out, err := c.command("rookery", "ctl", "status", "--json").CombinedOutput()
		if err != nil || json.Unmarshal(out, &st) != nil || !st.FullyReplicated || len(st.Members) != members ||
			slices.ContainsFunc(st.Groups, func(g harness.GroupStatus) bool { return g.Leader != g.Wanted[0] }) {
			return errors.Join(err, errors.New(string(out)))
		}
		return nil
	})
}

// restFrom returns a client on one host for a port of another.
func restFrom(w *harness.Network, from, to, port int) *harness.REST {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
		return w.Dial(from, address)
	}}
	return &harness.REST{Base: fmt.Sprintf("http://%s:%d", w.Address(to), port), HTTP: &http.Client{Transport: transport, Timeout: harness.WaitTimeout}}
}

// startDaemon runs a program on a host until the test ends.
func startDaemon(w *harness.Network, host int, args ...string) {
	w.T.Helper()
	cmd := exec.Command("ip", append([]string{"netns", "exec", w.Host(host)}, args...)...)
	cmd.Stderr, cmd.SysProcAttr = w.T.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
}

// toolOutput runs a program, which must succeed.
func toolOutput(t *testing.T, name string, args ...string) []byte {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return out
}
