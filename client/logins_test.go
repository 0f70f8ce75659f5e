package client_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// The TypeScript SDK must handle a revoked login in the same way, and runs the same table. The table's header explains the
// format.
func TestLogins(t *testing.T) {
	t.Parallel()
	table, err := os.ReadFile("../sdk/conformance/logins.txt")
	must(t, err)
	home, hasty, elsewhere := newLoginServer(t), newLoginServer(t, "--token-life", "5s"), newLoginServer(t)

	var cases sync.WaitGroup
	defer cases.Wait()
	// Most cases spend their time waiting, so the test runs more of them at once than t.Parallel would allow.
	running := make(chan struct{}, 16)
	for i, line := range strings.Split(string(table), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		run := func(t *testing.T) {
			cells := strings.Split(line, "|")
			for i := range cells {
				cells[i], _, _ = strings.Cut(strings.TrimSpace(cells[i]), " / ")
			}
			steps := strings.Split(cells[0], ", ")
			s := &loginStory{t: t, server: home, elsewhere: elsewhere, user: fmt.Sprint("line", i+1), store: client.NewMemoryStore()}
			if slices.Contains(steps, "backup") || slices.Contains(steps, "snapshot") {
				s.server = newLoginServer(t)
			} else if slices.Contains(steps, "expire") {
				s.server = hasty
			}
			if got := s.run(steps); !slices.Equal(got, cells[1:]) {
				t.Errorf("%s: got %q, want %q", cells[0], got, cells[1:])
			}
		}
		running <- struct{}{}
		cases.Go(func() {
			t.Run(fmt.Sprint("line ", i+1), run)
			<-running
		})
	}
}

// loginServer is a node with a key for its server API.
type loginServer struct {
	*node
	key string
}

func newLoginServer(t *testing.T, args ...string) *loginServer {
	s := &loginServer{node: newNode(t, append(args, "--shards", "1", "--rate-login", "1000/1000", "--rate-server", "1000/1000")...)}
	s.key = strings.TrimSpace(output(t, s.path, "ctl", "--admin", s.flag("--admin"), "api-key", "create", "logins"))
	return s
}

func (s *loginServer) flag(name string) string { return s.args[slices.Index(s.args, name)+1] }

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s", args, err, &stderr)
	}
	return string(out)
}

// linkedDevice is the server API's response when it links a device or issues a token.
type linkedDevice struct {
	User         string `json:"user"`
	Device       uint32 `json:"device"`
	Token        string `json:"token"`
	RefreshToken string `json:"refreshToken"`
	ServerID     string `json:"serverId"`
}

func (s *loginServer) call(bearer, method, path, body string) (d linkedDevice, err error) {
	r, err := http.NewRequest(method, s.url()+path, strings.NewReader(body))
	if err != nil {
		return d, err
	}
	r.Header.Set("Authorization", "Bearer "+bearer)
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return d, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	switch {
	case err != nil, resp.StatusCode >= http.StatusBadRequest:
		return d, errors.Join(err, fmt.Errorf("%s %s: %s", method, path, answer))
	case len(answer) == 0:
		return d, nil
	}
	return d, json.Unmarshal(answer, &d)
}

// loginStory is the state of one test case, which is one line of the table.
type loginStory struct {
	t                 *testing.T
	server, elsewhere *loginServer
	user              string
	store             client.Store
	device, newest    linkedDevice // this store's device, and the last of the devices that evicted it
	source            string
	proxyStatus       int
	isElsewhere       bool

	client *client.Client // nil while the client is closed
	report string
	erased bool
	asked  atomic.Bool // since the last start
	// failures counts, since the last start, the token source calls that gave no valid token. Without a token source, it
	// counts the responses that the proxy made in place of the server.
	failures atomic.Int32
}

// run executes the steps of one line of the table, and returns the results to compare with the line's last three cells.
func (s *loginStory) run(steps []string) []string {
	s.backend(http.MethodPut, "", "{}")
	for _, step := range steps {
		if !s.programStep(step) {
			s.serverStep(step)
		}
	}
	s.stop()

	got := []string{s.report, "silent", "kept"}
	if s.asked.Load() {
		got[1] = "asks"
	}
	if s.erased {
		got[2] = "erased"
	}
	return got
}

func (s *loginStory) programStep(step string) (known bool) {
	cfg := client.Config{URL: s.server.url(), User: s.user}
	switch verb, rest, _ := strings.Cut(step, " "); {
	case step == "link", step == "link without server id":
		if s.device = s.backend(http.MethodPost, "/devices", "{}"); step != "link" {
			s.device.ServerID = ""
		}
		text, err := json.Marshal(s.device)
		cfg.Credentials = func(context.Context) (string, error) { return string(text), err }
		s.start(cfg)
	case step == "link without refresh token":
		s.device, s.source = s.backend(http.MethodPost, "/devices", "{}"), "works"
		s.start(cfg)
	case step == "start":
		s.start(cfg)
	case step == "start without user":
		cfg.User = ""
		s.start(cfg)
	case step == "start elsewhere":
		_, err := s.elsewhere.call(s.elsewhere.key, http.MethodPut, "/v1/server/users/"+s.user, "{}")
		must(s.t, err)
		cfg.URL = s.elsewhere.url()
		s.start(cfg)
	case step == "stop":
		s.stop()
	case step == "logout":
		must(s.t, s.client.Logout(s.t.Context(), client.LogoutOptions{}))
		s.awaitEnd()
	case verb == "source":
		s.source = rest
	default:
		return false
	}
	return true
}

func (s *loginStory) serverStep(step string) {
	data, saved := s.server.flag("--data"), filepath.Join(s.server.dir, "saved")
	switch step {
	case "expire":
		token := s.backend(http.MethodPost, s.devicePath()+"/tokens", "").Token
		waittest.Every(s.t, 200*time.Millisecond, testTimeout, "the token has expired", func() error {
			if _, err := s.server.call(token, http.MethodGet, "/v1/devices", ""); err == nil || !strings.Contains(err.Error(), client.ReasonTokenExpired) {
				return cmp.Or(err, errors.New("it is valid"))
			}
			return nil
		})
	case "unlink":
		s.backend(http.MethodDelete, s.devicePath(), "")
		s.awaitEnd()
	case "delete account":
		s.backend(http.MethodDelete, "", "")
		s.awaitEnd()
	case "ban":
		s.backend(http.MethodPut, "/ban", "{}")
		s.awaitEnd()
	case "unban":
		s.backend(http.MethodDelete, "/ban", "")
	case "evict":
		for range 10 {
			s.newest = s.backend(http.MethodPost, "/devices", `{"replaceOldest":true}`)
		}
	case "erase evicted":
		_, err := s.server.call(s.newest.Token, http.MethodDelete, "/v1/evicted-devices", "")
		must(s.t, err)
	case "backup":
		output(s.t, s.server.path, "ctl", "backup", "--to", saved, "--admin", s.server.flag("--admin"))
	case "restore":
		s.server.kill()
		must(s.t, os.RemoveAll(data))
		output(s.t, s.server.path, "restore", "--from", saved, "--data", data)
		s.server.start()
	case "snapshot":
		s.server.kill()
		output(s.t, "cp", "-a", data, saved) // cp keeps sparse files small
		s.server.start()
	case "roll back":
		s.server.kill()
		must(s.t, os.RemoveAll(data), os.Rename(saved, data))
		s.server.start()
	case "proxy 401", "proxy 503", "proxy off":
		s.proxyStatus, _ = strconv.Atoi(strings.TrimPrefix(step, "proxy "))
	default:
		s.t.Fatalf("unknown step %q", step)
	}
}

func (s *loginStory) devicePath() string { return fmt.Sprint("/devices/", s.device.Device) }

// backend calls the server API. path is relative to the user's URL.
func (s *loginStory) backend(method, path, body string) linkedDevice {
	s.t.Helper()
	d, err := s.server.call(s.server.key, method, "/v1/server/users/"+s.user+path, body)
	must(s.t, err)
	return d
}

func (s *loginStory) tokenSource(context.Context) (string, error) {
	if s.source == "works" {
		d, err := s.server.call(s.server.key, http.MethodPost, "/v1/server/users/"+s.user+s.devicePath()+"/tokens", "")
		if err != nil || s.isElsewhere {
			s.failures.Add(1)
		}
		return d.Token, err
	}

	s.failures.Add(1)
	switch s.source {
	case "repeats":
		return s.device.Token, nil
	case "babbles":
		return "Not Found", nil
	case "refuses":
		return "", client.ErrUnauthenticated
	}
	return "", errors.New("the backend is down")
}

// proxy records each use of the refresh token, and may respond in place of the server.
func (s *loginStory) proxy(next http.RoundTripper) roundTripper {
	return func(r *http.Request) (*http.Response, error) {
		// In this test, a token request has a body only if it uses the refresh token.
		if r.URL.Path != "/v1/tokens" || r.ContentLength == 0 {
			return next.RoundTrip(r)
		}
		s.asked.Store(true)
		if s.proxyStatus == 0 {
			return next.RoundTrip(r)
		}
		if s.source == "" {
			s.failures.Add(1)
		}
		return &http.Response{StatusCode: s.proxyStatus, Body: http.NoBody}, r.Body.Close()
	}
}

// start opens the client, waits until it is online, has stopped or is retrying, and records that outcome in s.report.
func (s *loginStory) start(cfg client.Config) {
	transport := &http.Transport{DisableKeepAlives: true}
	cfg.Store, cfg.HTTPClient = s.store, &http.Client{Transport: s.proxy(transport)}
	if s.source != "" {
		cfg.TokenSource = s.tokenSource
	}
	s.isElsewhere = cfg.URL == s.elsewhere.url()
	s.asked.Store(false)
	s.failures.Store(0)

	c, err := client.Open(s.t.Context(), cfg)
	if err != nil {
		s.report = reportOf(err)
		return
	}
	s.client = c
	s.t.Cleanup(func() { _ = c.Close() }) // in case the test fails before it closes the client
	waittest.Until(s.t, "the client has a report", func() bool {
		switch status := c.Status(); {
		case s.failures.Load() > 1:
			s.report = "retries"
		case status.State == client.StateOnline:
			s.report = "online"
		case status.State == client.StateStopped:
			s.report = reportOf(status.Err)
		default:
			return false
		}
		return true
	})
}

// awaitEnd waits until an open client has stopped.
func (s *loginStory) awaitEnd() {
	if s.client != nil {
		waittest.Until(s.t, "the client has stopped", func() bool { return s.client.Status().State == client.StateStopped })
		s.report = reportOf(s.client.Status().Err)
	}
}

func (s *loginStory) stop() {
	if s.client != nil {
		must(s.t, s.client.Close())
		s.erased = s.erased || s.client.Status().Erasures > 0
		s.client = nil
	}
}

func reportOf(err error) string {
	switch said, ok := errors.AsType[*client.Error](err); {
	case ok && said.Reason != "":
		return said.Reason
	case errors.Is(err, client.ErrUnlinked):
		return client.ReasonDeviceUnlinked
	case errors.Is(err, client.ErrUnauthenticated):
		return "unauthenticated"
	}
	return "error"
}
