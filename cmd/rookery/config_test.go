package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/nettest"
	"github.com/rookery-im/rookery/node/settings"
)

// call runs a command as the process would.
func call(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = run(t.Context(), args, streams{nil, &out, &errs})
	return code, out.String(), errs.String()
}

func TestConfigCommand(t *testing.T) {
	t.Setenv("ROOKERY_DRAIN_TIMEOUT", "7s")
	file := filepath.Join(t.TempDir(), "rookery.yaml")
	if err := os.WriteFile(file, []byte("shards: 3\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, printed, stderr := call(t, "config", "--config", file, "-listen", ":1")
	if code != 0 || stderr != "" {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	for _, want := range []string{"\ndrain-timeout: 7s\n", "\nshards: 3\n", "\nlisten: :1\n"} {
		if !strings.Contains(printed, want) {
			t.Errorf("lacks %q:\n%s", want, printed)
		}
	}
	if code, out, _ := call(t, "config", "--defaults"); code != 0 || !strings.Contains(out, "\n#shards: 64\n") {
		t.Errorf("--defaults: exit code %d, %s", code, out)
	}
	for _, command := range []string{"serve", "config"} {
		if code, out, stderr := call(t, command, "--help"); code != 0 || stderr != "" || !strings.Contains(out, "--drain-timeout") {
			t.Errorf("%s --help: exit code %d, %s%s", command, code, out, stderr)
		}
		code, out, stderr := call(t, command, "--shards=0", "--drain-timout=3s")
		want := "rookery: 2 errors in the configuration:\n  unknown flag --drain-timout; did you mean --drain-timeout?\n  --shards: 0 must be between 1 and 4096\n"
		if code != 2 || out != "" || stderr != want {
			t.Errorf("%s: exit code %d, %s%s", command, code, out, stderr)
		}
	}
}

// A terminal must not show a URL's secret. Scripts rely on getting it through a file or a pipe.
func TestConfigHidesSecrets(t *testing.T) {
	const url = "https://me:hush@issuer.example/keys?code=hush"
	args := []string{"config", "--issuer", "https://issuer.example", "--issuer-audience", "chat", "--issuer-keys", url}
	code, out, stderr := call(t, args...)
	if code != 0 || strings.Contains(out+stderr, "hush") || !strings.Contains(out, "(hidden)@issuer.example/keys") {
		t.Fatalf("exit code %d: %s%s", code, stderr, out)
	}
	path := filepath.Join(t.TempDir(), "rookery.yaml")
	if err := os.WriteFile(path, []byte(out), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := call(t, "config", "--config", path); code != 2 || !strings.Contains(stderr, "--show-secrets") {
		t.Errorf("reading a hidden URL: exit code %d: %s", code, stderr)
	}
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	run(t.Context(), args, streams{nil, file, io.Discard})
	if _, out, stderr := call(t, "config", "--config", path, "--show-secrets"); !strings.Contains(out, url) {
		t.Errorf("the file lacks the URL: %s", stderr)
	}
	from, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	go func() {
		defer to.Close()
		run(t.Context(), args, streams{nil, to, io.Discard})
	}()
	if piped, _ := io.ReadAll(from); !strings.Contains(string(piped), url) {
		t.Error("the pipe lacks the URL")
	}
}

// Both help and an unknown command list all commands.
func TestUsageNamesEveryCommand(t *testing.T) {
	code, asked, _ := call(t, "help")
	_, _, told := call(t, "srve")
	if code != 0 || !strings.HasPrefix(told, "rookery: there is no command \"srve\"\n\n") || !strings.HasSuffix(told, asked) {
		t.Errorf("help gives %d, %s\na wrong command gives %s", code, asked, told)
	}
	for _, c := range commands() {
		if !strings.Contains(asked, "\n  rookery "+c.name+" ") || !strings.Contains(asked, "   "+c.doc+"\n") {
			t.Errorf("%s is not named in\n%s", c.name, asked)
		}
	}
}

// start runs serve until it prints its greeting. It returns the REST base URL and stop, which
// returns the exit code and the log.
func start(t *testing.T, args ...string) (base string, stop func() (int, string)) {
	t.Helper()
	if testing.Short() {
		t.Skip("serve starts processes that hash passwords")
	}
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	var logs bytes.Buffer
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, append([]string{"serve"}, args...), streams{nil, in, &logs})
		in.Close()
	}()
	greeting := make([]byte, 4096)
	n, err := out.Read(greeting)
	if err != nil {
		cancel()
		t.Fatalf("the node did not start: exit code %d\n%s", <-ended, logs.String())
	}
	// The pipe has no buffer, so the node would block if nothing read its output.
	go func() { _, _ = io.Copy(io.Discard, out) }()
	_, rest, _ := strings.Cut(string(greeting[:n]), "REST  ")
	base, _, _ = strings.Cut(rest, " ")
	var asJSON struct{ Clients string }
	if json.Unmarshal(greeting[:n], &asJSON) == nil {
		base = "http://" + asJSON.Clients + "/v1"
	}
	return base, func() (int, string) {
		cancel()
		return <-ended, logs.String()
	}
}

// A node obeys variables and the file, logs its non-default settings, and shuts down cleanly.
func TestServeTakesItsConfigurationFromEverywhere(t *testing.T) {
	folder := t.TempDir()
	file := filepath.Join(folder, "rookery.yaml")
	text := "registration: closed\nlog-format: json\npublic-url: wss://chat.example.org/v1/ws\nshards: 2\nheap-floor: 1GiB\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("ROOKERY_DATA", filepath.Join(folder, "data"))
	t.Setenv("ROOKERY_LISTEN", "127.0.0.1:0")
	t.Setenv("ROOKERY_PORT", "9000")
	if code, _, stderr := call(t, "config"); code != 0 || !strings.Contains(stderr, "ROOKERY_PORT") {
		t.Errorf("the check does not warn about ROOKERY_PORT: exit code %d, %s", code, stderr)
	}
	base, stop := start(t, "--config", file, "--admin", nettest.SocketPath(t, "admin.sock"))
	answer, err := http.Post(base+"/users", "application/json", strings.NewReader(`{"user":"alice","name":"Alice","password":"correct horse"}`))
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	if answer.StatusCode != http.StatusForbidden {
		t.Errorf("registration is closed, and answers %s", answer.Status)
	}
	code, logs := stop()
	if code != 0 {
		t.Errorf("exit code %d: %s", code, logs)
	}
	if !strings.Contains(logs, "heap-floor has no effect") {
		t.Errorf("no warning about heap-floor: %s", logs)
	}
	if !strings.Contains(logs, "did you mean ROOKERY_LISTEN") {
		t.Errorf("no warning about ROOKERY_PORT: %s", logs)
	}
	first, _, _ := strings.Cut(logs, "\n")
	for _, want := range []string{`"settings":"config=` + file, "registration=closed", "listen=127.0.0.1:0", "public-url=wss://chat.example.org/v1/ws"} {
		if !strings.Contains(first, want) {
			t.Errorf("the first line lacks %s: %s", want, first)
		}
	}
	if strings.Contains(first, "drain-timeout") {
		t.Errorf("the first line mentions a default: %s", first)
	}
}

// A trusted proxy must send a PROXY header; other peers must not.
func TestProxiesAreTrustedWhereConfigured(t *testing.T) {
	for networks, c := range map[string]struct{ bare, header string }{
		"127.0.0.0/8":  {bare: "HTTP/1.1 400 Bad Request", header: "HTTP/1.1 200 OK"},
		"192.0.2.0/24": {bare: "HTTP/1.1 200 OK", header: "HTTP/1.1 400 Bad Request"},
	} {
		folder := t.TempDir()
		base, stop := start(t, "--listen=127.0.0.1:0", "--data", folder+"/data", "--admin", folder+"/admin", "--shards=1", "--proxy-protocol-from="+networks)
		address, _, _ := strings.Cut(strings.TrimPrefix(base, "http://"), "/")
		const request = "GET /healthz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"
		for what, want := range map[string]string{request: c.bare, "PROXY TCP4 203.0.113.7 127.0.0.1 1 2\r\n" + request: c.header} {
			if got := exchange(t, address, what); got != want {
				t.Errorf("proxies in %s: %q is answered %q, want %q", networks, what, got, want)
			}
		}
		if code, logs := stop(); code != 0 {
			t.Errorf("exit code %d: %s", code, logs)
		}
	}
}

// exchange sends text and returns the first line of the response, or "".
func exchange(t *testing.T, address, text string) string {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
	answer, _ := io.ReadAll(c) // a refusal may be a reset
	first, _, _ := strings.Cut(string(answer), "\r\n")
	return first
}

func TestConnectionsKeepToDescriptors(t *testing.T) {
	for _, c := range []struct {
		descriptors uint64
		wanted, got int
	}{
		{20_000, 0, 19_488}, {20_000, 100, 100}, {20_000, 50_000, 19_488}, {600, 0, 300}, {0, 0, 0}, {0, 7, 7}, {1 << 40, 0, 0},
	} {
		if got := connections(c.descriptors, c.wanted); got != c.got {
			t.Errorf("of %d descriptors, %d wanted: %d, want %d", c.descriptors, c.wanted, got, c.got)
		}
	}
}

// Both serve and config report all missing files by setting, before creating a data directory.
func TestMissingFilesAreReported(t *testing.T) {
	folder := t.TempDir()
	data, nowhere := filepath.Join(folder, "data"), filepath.Join(folder, "nowhere")
	for _, c := range []struct {
		args   []string
		faults []string
	}{
		{[]string{"--gossip=127.0.0.1:0", "--cluster-key", nowhere, "--tls-cert", nowhere, "--tls-key", folder}, []string{
			"--cluster-key: stat " + nowhere, "--tls-cert: stat " + nowhere, "--tls-key: " + folder + " is a directory",
		}},
		{[]string{"--gossip=127.0.0.1:0", "--node-cert", nowhere, "--node-key", nowhere, "--node-ca", nowhere}, []string{
			"--node-cert: stat ", "--node-key: stat ", "--node-ca: stat ",
		}},
		{[]string{"--registration=webhook", "--registration-webhook=http://127.0.0.1:1/", "--registration-webhook-secret-file", nowhere}, []string{
			"--registration-webhook-secret-file: stat ",
		}},
		{[]string{"--issuer=x", "--issuer-keys", nowhere}, []string{"--issuer-keys: stat "}},
		{[]string{"--roles=gateway"}, []string{"--roles, join (default): " + data + " is for the first node of a cluster, which needs the role data"}},
	} {
		for _, command := range []string{"config", "serve"} {
			code, out, stderr := call(t, append([]string{command, "--data", data}, c.args...)...)
			if code != 2 || out != "" || strings.Count(stderr, "--") != len(c.faults) {
				t.Errorf("%s %v: exit code %d, %s%s", command, c.args, code, out, stderr)
			}
			for _, fault := range c.faults {
				if !strings.Contains(stderr, fault) {
					t.Errorf("%s %v lacks %q: %s", command, c.args, fault, stderr)
				}
			}
			if _, err := os.Lstat(data); err == nil {
				t.Fatalf("%s %v made a data directory", command, c.args)
			}
		}
	}
}

// A wrong file is refused by its setting's name, and a huge one is not read whole.
func TestFilesAreChecked(t *testing.T) {
	folder := t.TempDir()
	huge, empty, data := filepath.Join(folder, "huge"), filepath.Join(folder, "empty"), filepath.Join(folder, "data")
	if err := errors.Join(os.WriteFile(empty, []byte("\r\n"), 0o600), os.WriteFile(huge, nil, 0o600), os.Truncate(huge, 2<<30)); err != nil {
		t.Fatal(err)
	}

	for _, s := range settings.Settings() {
		if s.Scope != settings.ServiceFile && s.Name != "issuer-keys" {
			continue
		}
		for _, file := range []string{huge, empty} {
			if code, _, stderr := call(t, "config", "--data", data, "--join=127.0.0.1:1", "--"+s.Name, file); code != 2 || !strings.Contains(stderr, s.Name) {
				t.Errorf("%s %s: exit code %d, %s", s.Name, file, code, stderr)
			}
		}
	}
	if code, _, stderr := call(t, "restore", "--from", folder, "--check", "--taken-down", empty); code != 2 || !strings.Contains(stderr, "the file is empty") {
		t.Errorf("an empty list of takedowns: exit code %d, %s", code, stderr)
	}
}

// A collector of JSON logs must get the reason why a node does not start.
func TestFatalErrorsFollowTheLogFormat(t *testing.T) {
	code, _, stderr := call(t, "serve", "--log-format=json", "--shards=none", "--registraton=closed")
	var line struct{ Level, Err string }
	if err := json.Unmarshal([]byte(stderr), &line); err != nil || code != 2 || line.Level != "ERROR" || !strings.Contains(line.Err, "registraton") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
}
