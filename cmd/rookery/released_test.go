package main

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// The files in testdata were recorded from the release db1db47. Add to them at a
// release; never remove a line.

// Deployments name settings in unit files, environments and YAML files. Each
// released name must work in all three, and `rookery config` must print it.
func TestReleasedSettingsAreAccepted(t *testing.T) {
	const file = "testdata/released-settings.yaml"
	released := linesOf(t, file)
	t.Chdir(t.TempDir()) // no ./data of a developer
	check := func(t *testing.T, source string, args ...string) {
		code, printed, stderr := call(t, append([]string{"config"}, args...)...)
		if code != 0 {
			t.Fatalf("exit code %d: %s", code, stderr)
		}
		for _, line := range released {
			if !regexp.MustCompile(`# From: ` + source + `.*\n` + regexp.QuoteMeta(line) + `\n`).MatchString(printed) {
				t.Errorf("rookery config does not print %q from %s", line, source)
			}
		}
	}
	values := map[string]string{}
	for _, line := range released {
		name, value, _ := strings.Cut(line, ": ")
		values[name] = strings.Trim(value, `"[]`)
	}
	if err := os.WriteFile("released.yaml", []byte(strings.Join(released, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Run("file", func(t *testing.T) { check(t, "released.yaml", "--config=released.yaml") })
	t.Run("file named by a variable", func(t *testing.T) {
		t.Setenv("ROOKERY_CONFIG", "released.yaml")
		check(t, "released.yaml")
	})
	t.Run("flags", func(t *testing.T) {
		var args []string
		for name, value := range values {
			args = append(args, "--"+name+"="+value)
		}
		check(t, "--", args...)
	})
	t.Run("variables", func(t *testing.T) {
		for name, value := range values {
			t.Setenv("ROOKERY_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")), value)
		}
		check(t, "ROOKERY_")
	})
}

// Dashboards and alerts select by metric name and label value. Each series that
// the release exports after a start must still be exported, with the same type.
func TestReleasedMetricsAreExported(t *testing.T) {
	released := linesOf(t, "testdata/released-metrics.txt")
	exported := exportedMetrics(t)
	for _, line := range released {
		if !slices.Contains(exported, line) {
			t.Errorf("no longer exported: %s", line)
		}
	}
}

func linesOf(t *testing.T, path string) []string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(data)), "\n")
}

// exportedMetrics returns sorted lines "TYPE SERIES", such as
// `gauge rookery_cluster_members{state="ready"}`. It scrapes two nodes because a
// node has either a registration webhook or an external issuer.
func exportedMetrics(t *testing.T) []string {
	t.Helper()
	t.Chdir(t.TempDir())
	public, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"secret": "whsec_" + base64.StdEncoding.EncodeToString(public),
		"keys":   fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"a","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public)),
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if code, _, stderr := call(t, "tls", "init", "--data=a"); code != 0 {
		t.Fatal(stderr)
	}
	refuse := httptest.NewServer(http.NotFoundHandler())
	defer refuse.Close()
	series := map[string]bool{}
	for _, args := range [][]string{
		{"--data=a", "--registration=webhook", "--registration-webhook=" + refuse.URL, "--registration-webhook-secret-file=secret",
			"--gossip=127.0.0.1:0", "--cluster-key=a/tls/cluster.key", "--node-cert=a/tls/node.pem", "--node-key=a/tls/node-key.pem", "--node-ca=a/tls/ca.pem"},
		{"--data=b", "--issuer=test", "--issuer-keys=keys"},
	} {
		base, stop := start(t, append(args, "--listen=127.0.0.1:0", "--admin=./admin.sock", "--shards=1")...)
		scrape(t, "admin.sock")
		// The REST and webhook metrics appear with the first request.
		answer, err := http.Post(base+"/users", "application/json", strings.NewReader(`{"user":"alice","name":"Alice","password":"correct horse"}`))
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		kind := ""
		for line := range strings.Lines(scrape(t, "admin.sock")) {
			if fields := strings.Fields(line); fields[1] == "TYPE" {
				kind = fields[3]
			} else if m := sample.FindStringSubmatch(line); m != nil && kind != "histogram" {
				series[kind+" "+m[1]+m[2]] = true
			} else if m != nil && strings.HasSuffix(m[1], "_count") {
				series[kind+" "+strings.TrimSuffix(m[1], "_count")+m[2]] = true
			}
		}
		if code, logs := stop(); code != 0 {
			t.Errorf("exit code %d: %s", code, logs)
		}
	}
	return slices.Sorted(maps.Keys(series))
}

var sample = regexp.MustCompile(`^(rookery_\w+)(\{.*\})? `)

// scrape returns /metrics of a node once it is ready. The cluster gauges are left
// out of a scrape that finds the event loop busy, so it retries for those too.
func scrape(t *testing.T, socket string) string {
	t.Helper()
	transport := &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}}
	defer transport.CloseIdleConnections()
	for range 100 {
		answer, err := (&http.Client{Transport: transport}).Get("http://admin/metrics")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(text), "\nrookery_cluster_shards_unled 0\n") {
			return string(text)
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Fatal("the node never reports rookery_cluster_shards_unled 0")
	return ""
}
