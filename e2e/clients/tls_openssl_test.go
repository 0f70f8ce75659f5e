//go:build linux

package clients

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

const metricLargeTLS = "rookery_transport_tls_large_total"

// openSSL is `openssl s_client` with a WebSocket to the echo endpoint.
type openSSL struct {
	t      *testing.T
	input  io.Writer
	output string // a file with the data that it has received, and a trace of the protocol's messages
}

func dialOpenSSL(t *testing.T, address string, flags ...string) *openSSL {
	t.Helper()
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	cmd := exec.CommandContext(t.Context(), "openssl", append([]string{"s_client", "-connect", address, "-msg", "-alpn", "h2,http/1.1"}, flags...)...)
	cmd.Stdout, cmd.Stderr = output, output
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatalf("this test needs openssl: %v", err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it

	c := &openSSL{t, input, output.Name()}
	c.await("ALPN protocol: http/1.1", 1)
	c.write("GET /v1/ws/echo HTTP/1.1\r\nHost: here\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
	c.await("HTTP/1.1 101", 1)
	return c
}

func (c *openSSL) write(text string) {
	c.t.Helper()
	if _, err := io.WriteString(c.input, text); err != nil {
		c.t.Fatal(err)
	}
}

// await waits until the output has a text so many times.
func (c *openSSL) await(text string, times int) {
	c.t.Helper()
	harness.Eventually(c.t, "openssl prints "+text, func() error {
		b, err := os.ReadFile(c.output)
		if got := strings.Count(string(b), text); err == nil && got != times {
			err = fmt.Errorf("%d times, want %d, in: %s", got, times, b[max(len(b)-1000, 0):])
		}
		return err
	})
}

// echo sends a short text in a frame whose mask is zero, and waits for it to return.
func (c *openSSL) echo(text string) {
	c.t.Helper()
	c.write(string([]byte{0x81, 0x80 | byte(len(text)), 0, 0, 0, 0}) + text)
	c.await(text, 1)
}

// withVariables is a server.begin that adds to the environment.
func withVariables(variables ...string) func(*exec.Cmd) error {
	return func(cmd *exec.Cmd) error {
		cmd.Env = append(os.Environ(), variables...)
		return cmd.Start()
	}
}

// startTLSEcho starts a server with TLS and the echo endpoint.
func startTLSEcho(t *testing.T, variables ...string) *harness.Server {
	t.Helper()
	cert, key := harness.SelfSigned(t)
	s := harness.NewServer(t, "--tls-cert", cert, "--tls-key", key, "--ws-echo", "--shards", "1")
	s.Begin = withVariables(variables...)
	s.Start()
	harness.Eventually(t, "the server listens", func() error {
		conn, err := s.Dialer(true)()
		if err == nil {
			_ = conn.Close()
		}
		return err
	})
	return s
}

// The node's own records must suit an implementation that shares no code with Go's, in each suite and across key updates.
func TestTLSWithOpenSSL(t *testing.T) {
	s := startTLSEcho(t)
	for _, suite := range []string{"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"} {
		c := dialOpenSSL(t, s.Address, "-tls1_3", "-ciphersuites", suite)
		c.echo("with the first keys")

		// "K" also asks the server to update its keys, and "k" does not.
		for i, command := range []string{"K", "k", "K"} {
			c.write(command + "\n")
			c.await("KEYUPDATE", i+1)
			c.echo(fmt.Sprintf("after update %d", i))
		}
		c.await("<<< TLS 1.3, Handshake [length 0005], KeyUpdate", 2)

		c.write("\x88\x80\x00\x00\x00\x00")
		c.await("<<< TLS 1.3, Alert [length 0002], warning close_notify", 1)
	}
	harness.Eventually(t, "none has kept its tls.Conn", func() error { return s.Metric(metricLargeTLS, 0) })

	dialOpenSSL(t, s.Address, "-tls1_2").echo("with the older version")
	harness.Eventually(t, "TLS 1.2 is counted", func() error { return s.Metric(metricLargeTLS, 1) })
}

// An operator who does not trust the node's own records can turn them off, and FIPS mode does.
func TestTLSRecordsOfTheLibrary(t *testing.T) {
	for _, variable := range []string{"ROOKERY_TLS_RECORDS=library", "GODEBUG=fips140=on"} {
		s := startTLSEcho(t, variable)
		dialOpenSSL(t, s.Address, "-tls1_3").echo("through the library")
		harness.Eventually(t, "crypto/tls has the connection with "+variable, func() error { return s.Metric(metricLargeTLS, 1) })
	}
}

// Strict FIPS mode forbids the hash of the WebSocket handshake, so no client could connect.
func TestStrictFIPSModeIsRefused(t *testing.T) {
	s := harness.NewServer(t)
	s.Begin = withVariables("GODEBUG=fips140=only")
	s.Start()
	harness.Eventually(t, "the server refuses to start", func() error {
		if log := s.Logged(); s.Alive() || !strings.Contains(log, "use fips140=on") {
			return fmt.Errorf("its log: %s", log)
		}
		return nil
	})
}
