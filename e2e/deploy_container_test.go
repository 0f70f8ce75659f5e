//go:build e2e && deploy

package e2e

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
)

const deploySecret = "a secret that all nodes of this test share\n"

// container runs the image without a container engine: on a host of a private network, in a copy
// of the image's files, and with the image's user, environment and entry point.
type container struct {
	*server
	network *network
	host    int
	root    string
	config  containerConfig
}

type containerConfig struct {
	User                 string
	Env, Entrypoint, Cmd []string
}

// newContainer prepares a container of the image that make deploy-check has built.
func newContainer(t *testing.T, w *network, host int) *container {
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
	c.server = newServer(t)
	c.begin = func(cmd *exec.Cmd) error {
		inside := c.command(slices.Concat(c.config.Entrypoint, c.config.Cmd)...)
		cmd.Path, cmd.Args, cmd.Env = inside.Path, inside.Args, inside.Env
		return cmd.Start()
	}
	return c
}

// command returns a command that runs in the container.
func (c *container) command(args ...string) *exec.Cmd {
	user, group, _ := strings.Cut(c.config.User, ":")
	cmd := exec.Command("ip", append([]string{"netns", "exec", c.network.host(c.host),
		"unshare", "--mount-proc", "--root", c.root, "--setuid", user, "--setgid", group}, args...)...)
	cmd.Env = c.config.Env
	return cmd
}

func (c *container) exec(args ...string) {
	c.t.Helper()
	if out, err := c.command(args...).CombinedOutput(); err != nil {
		c.t.Fatalf("%v: %v: %s", args, err, out)
	}
}

// invite returns an invitation, which the image needs by default.
func (c *container) invite() string {
	c.t.Helper()
	out, err := c.command("rookery", "ctl", "invite").CombinedOutput()
	if err != nil {
		c.t.Fatalf("ctl invite: %v: %s", err, out)
	}
	code, _, _ := strings.Cut(string(out), " ")
	return code
}

// mount adds a file that the container can only read.
func (c *container) mount(path, text string) {
	c.t.Helper()
	path = filepath.Join(c.root, path)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o444)); err != nil {
		c.t.Fatal(err)
	}
}

// awaitCluster waits until the cluster has so many members, is fully replicated, and has no leader left to move.
func (c *container) awaitCluster(members int) {
	c.t.Helper()
	within(c.t, 4*waitTimeout, "the cluster is complete", func() error {
		if !c.alive() {
			c.t.Fatal("the node has exited")
		}
		var st clusterStatus
		out, err := c.command("rookery", "ctl", "status", "--json").CombinedOutput()
		if err != nil || json.Unmarshal(out, &st) != nil || !st.FullyReplicated || len(st.Members) != members ||
			slices.ContainsFunc(st.Groups, func(g groupStatus) bool { return g.Leader != g.Wanted[0] }) {
			return errors.Join(err, errors.New(string(out)))
		}
		return nil
	})
}

// restFrom returns a client on one host for a port of another.
func (w *network) restFrom(from, to, port int) *rest {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
		return w.dial(from, address)
	}}
	return &rest{base: fmt.Sprintf("http://%s:%d", w.address(to), port), http: &http.Client{Transport: transport, Timeout: waitTimeout}}
}

// signUp registers a user, and makes the client a device of that user.
func (c *rest) signUp(t *testing.T, user, invitation string) *rest {
	t.Helper()
	var device struct{ Token string }
	if err := errors.Join(
		c.call(t.Context(), "POST", "/v1/users", fmt.Sprintf(`{"user":%q,"name":"Name","password":"correct horse","invite":%q}`, user, invitation), nil),
		c.call(t.Context(), "POST", "/v1/devices", fmt.Sprintf(`{"user":%q,"password":"correct horse","deviceName":"phone"}`, user), &device),
	); err != nil {
		t.Fatal(err)
	}
	c.token = device.Token
	return c
}

// daemon runs a program on a host until the test ends.
func (w *network) daemon(host int, args ...string) {
	w.t.Helper()
	cmd := exec.Command("ip", append([]string{"netns", "exec", w.host(host)}, args...)...)
	cmd.Stderr, cmd.SysProcAttr = w.t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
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
