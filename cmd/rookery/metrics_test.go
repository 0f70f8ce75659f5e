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
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/settings"
)

// Dashboards and alerts select by metric name and label value, so no type or label
// may change by accident. make api-check compares only the names.
func TestReleasedMetricsAreExported(t *testing.T) {
	released := linesOf(t, "testdata/released-metrics.txt")
	exported, _ := exportedMetrics(t)
	for _, line := range released {
		if !slices.Contains(exported, line) {
			t.Errorf("no longer exported: %s", line)
		}
	}
}

// exportedMetrics returns a sorted line for each scraped series, such as
// `gauge rookery_cluster_members{state="ready"}`, and for each registered metric,
// such as `registered rookery_cluster_members{state}`. It also returns the help text of each
// registered metric. It starts several nodes because a node has either a registration webhook
// or an external issuer.
func exportedMetrics(t *testing.T) (lines []string, help map[string]string) {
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
	series, help := map[string]bool{}, map[string]string{}
	for _, args := range [][]string{
		{"--data=a", "--registration=webhook", "--registration-webhook=" + refuse.URL, "--registration-webhook-secret-file=secret",
			"--gossip=127.0.0.1:0", "--cluster-key=a/tls/cluster.key", "--node-cert=a/tls/node.pem", "--node-key=a/tls/node-key.pem", "--node-ca=a/tls/ca.pem"},
		{"--data=b", "--issuer=test", "--issuer-keys=keys", "--before-send-url=" + refuse.URL, "--webhook-secret-file=secret"},
		{"--data=c", "--tls-cert=a/tls/node.pem", "--tls-key=a/tls/node-key.pem"},
	} {
		e, err := settings.Load(append(args, "--listen=127.0.0.1:0", "--admin=./admin.sock", "--shards=1"), nil)
		if err != nil {
			t.Fatal(err)
		}
		n, err := node.Start(e.Config.Node)
		if err != nil {
			t.Fatal(err)
		}
		for metric, text := range registered(t, n) {
			series["registered "+metric], help[metric] = true, text
		}
		scrape(t, "admin.sock")
		// The REST and webhook metrics appear with the first request.
		answer, err := http.Post("http://"+n.Addr()+"/v1/users", "application/json", strings.NewReader(`{"user":"alice","name":"Alice","password":"correct horse"}`))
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
		if err := n.Drain(); err != nil {
			t.Error(err)
		}
	}
	return slices.Sorted(maps.Keys(series)), help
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
	var text []byte
	waittest.Until(t, "every shard has a leader", func() bool {
		answer, err := (&http.Client{Transport: transport}).Get("http://admin/metrics")
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		if text, err = io.ReadAll(answer.Body); err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(text), "\nrookery_cluster_shards_leaderless 0\n")
	})
	return string(text)
}

// registered returns the help texts of a node's own metrics, by name and labels. A scrape
// is not enough, because it omits a labelled metric until its first event. The
// registry is private; reflection avoids exporting it for one test.
func registered(t *testing.T, n *node.Node) map[string]string {
	t.Helper()
	field := reflect.ValueOf(n).Elem().FieldByName("registry")
	registry := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Interface().(prometheus.Collector)
	descs := make(chan *prometheus.Desc)
	go func() {
		defer close(descs)
		registry.Describe(descs)
	}()
	own := regexp.MustCompile(`fqName: "(rookery_\w+)", help: ("(?:[^"\\]|\\.)*").*variableLabels: (\{.*?\})`)
	metrics := map[string]string{}
	for d := range descs {
		if m := own.FindStringSubmatch(d.String()); m != nil {
			help, err := strconv.Unquote(m[2])
			if err != nil {
				t.Errorf("the help of %s: %v", m[1], err)
			}
			metrics[m[1]+strings.TrimPrefix(m[3], "{}")] = help
		}
	}
	return metrics
}
