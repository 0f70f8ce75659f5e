//go:build linux

package upgrade

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// TestDebugArchive feeds these sensitive values to the nodes, and checks that the debug archive contains none of them.
const (
	clientIP     = "127.0.0.77"
	originIP     = "203.0.113.7"
	messageText  = "the planted message"
	urlPassword  = "urlpassw0rd"
	urlPathToken = "p4thtoken"
	urlQuery     = "qu3rytoken"
)

// An operator attaches the debug archive to a public bug report, often in the middle of an upgrade or an outage.
func TestDebugArchive(t *testing.T) {
	t.Parallel()
	cert, key := harness.SelfSigned(t)
	secretFile := harness.EventSecretFile(t)
	receiver := "http://hook:" + urlPassword + "@" + harness.FreeAddress(t) + "/" + urlPathToken + "?key=" + urlQuery
	flags := []string{"--shards", "2", "--webhook-url", receiver, "--webhook-secret-file", secretFile}
	c := &harness.Cluster{T: t, Begin: harness.Running(harness.LastRelease(t).Server(t))}
	old := c.Add(flags...)
	c.Begin = nil
	verbose, quiet := c.Add(append(flags, "--log-level", "debug")...), c.Add(flags...)
	c.AwaitReplicated()
	// Enable TLS only now, because Cluster.Add cannot wait for a node that uses TLS to become ready.
	for _, s := range []*harness.Server{verbose, quiet} {
		s.Kill()
		s.Extra = []string{"--tls-cert", cert, "--tls-key", key}
		s.Start()
		harness.Eventually(t, "the node is ready", s.Ready)
	}
	c.AwaitReplicated()

	secret, err := os.ReadFile(secretFile)
	if err != nil {
		t.Fatal(err)
	}
	planted := []string{
		clientIP, originIP, urlPassword, urlPathToken, urlQuery, "correct horse", "PRIVATE KEY",
		messageText, base64.StdEncoding.EncodeToString([]byte(messageText)),
		strings.TrimSpace(strings.TrimPrefix(string(secret), "whsec_")), verbose.APIKey(),
		useAsClient(t, verbose, "alice"), useAsClient(t, quiet, "bob"),
	}
	verbose.AwaitLogged(clientIP)
	verbose.AwaitLogged(originIP)

	output, files := debugArchive(t, verbose, planted)
	if want := "Missing from node 1: all files (its version is too old"; !strings.Contains(output, want) || strings.Count(output, "Missing") != 1 {
		t.Errorf("with a node of the last release, ctl prints:\n%s", output)
	}
	for name, want := range map[string]string{
		"manifest.json": `"1": "`, "node-2/log.txt": "http://(address)", "node-2/status.json": `"summary"`,
		"node-3/about.json": quiet.NodeID(), "node-3/settings.json": "/(hidden)", "node-3/metrics.txt": "rookery_",
		"node-3/cpu.pprof": "nanoseconds", "node-3/heap.pprof": "inuse_space", "node-3/goroutines.txt": "node.(*loop)",
	} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q: %.300q", name, want, files[name])
		}
	}
	if strings.Contains(quiet.Logged(), clientIP) {
		t.Error("a node logs a client's address at the default level")
	}
	old.CtlFails("ask an upgraded node", "debug", "--to", filepath.Join(t.TempDir(), "old.zip"))

	old.Kill()
	if err := quiet.Process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer quiet.Kill()
	output, files = debugArchive(t, verbose, planted)
	if !strings.Contains(output, "node 1: all files") || !strings.Contains(output, "node 3: all files") || strings.Contains(output, "rpc error") {
		t.Errorf("with one node down and one hung, ctl prints:\n%s", output)
	}
	if status := files["node-2/status.json"]; !strings.Contains(status, "no shard has a leader") {
		t.Errorf("the status is %.2000s", status)
	}
}

// useAsClient connects from clientIP, registers a user and sends a message. It then makes a cross-origin request and an
// invalid TLS handshake. It returns the device's token.
func useAsClient(t *testing.T, s *harness.Server, user string) (token string) {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(clientIP)}}
	transport := &http.Transport{DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	device := (&harness.REST{Base: "https://" + s.Address, HTTP: &http.Client{Transport: transport}}).SignUp(t, user, "")
	device.Send(t, "alice", messageText)
	preflight, err := device.Request(t.Context(), "OPTIONS", "/v1/messages", "", "Origin: http://"+originIP, "Access-Control-Request-Method: POST")
	if err != nil {
		t.Fatal(err)
	}
	preflight.Body.Close()

	notTLS, err := dialer.Dial("tcp", s.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer notTLS.Close()
	if _, err := io.WriteString(notTLS, "this is no TLS handshake\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, notTLS) // until the node hangs up
	return device.Token
}

// debugArchive runs `ctl debug`, and checks that no file has a planted value. It returns the command's output and the files.
func debugArchive(t *testing.T, s *harness.Server, planted []string) (output string, files map[string]string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "debug.zip")
	output = s.CtlOutput("debug", "--to", path)
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()

	files = map[string]string{}
	for _, f := range archive.File {
		data, err := fs.ReadFile(archive, f.Name)
		if profile, notGzip := gzip.NewReader(bytes.NewReader(data)); notGzip == nil {
			var unzipErr error
			data, unzipErr = io.ReadAll(profile)
			err = errors.Join(err, unzipErr)
		}
		if err != nil {
			t.Fatal(err)
		}
		files[f.Name] = string(data)
		for _, value := range planted {
			if strings.Contains(files[f.Name], value) {
				t.Errorf("%s has %q", f.Name, value)
			}
		}
	}
	return output, files
}
