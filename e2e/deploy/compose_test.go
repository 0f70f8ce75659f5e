//go:build linux && deploy

package deploy

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Hosts 1 to 3 are the nodes.
const proxyHost, clientHost = 4, 5

// composeUp starts the services of deploy/compose.yaml, as Compose resolves them.
func composeUp(t *testing.T, w *harness.Network) (nodes []*container) {
	t.Helper()
	var project struct {
		Services map[string]struct {
			Command     []string
			Environment map[string]string
			Secrets     []struct{ Target string }
			Volumes     []struct{ Source string }
			Networks    map[string]map[string]string
		}
	}
	resolved := toolOutput(t, "docker-compose", "-f", harness.Path("deploy/compose.yaml"), "--env-file", os.DevNull, "config", "--format", "json")
	if err := json.Unmarshal(resolved, &project); err != nil {
		t.Fatal(err)
	}
	for i, name := range []string{"node1", "node2", "node3", "haproxy"} {
		service, host := project.Services[name], i+1
		if got := service.Networks["default"]["ipv4_address"]; got != w.Address(host) {
			t.Fatalf("%s is at %s, but its host is at %s", name, got, w.Address(host))
		}
		var env []string
		for key, value := range service.Environment {
			env = append(env, key+"="+value)
		}
		if host == proxyHost {
			start := func(more ...string) {
				startDaemon(w, host, slices.Concat([]string{"env", "RUN_AS=daemon"}, env, more, []string{"haproxy", "-dW", "-f", service.Volumes[0].Source})...)
			}
			start()
			// A second one has TLS, as on a machine of its own. HAProxy looks for the key beside the certificate.
			cert, key := harness.SelfSigned(t)
			toolOutput(t, "cp", key, cert+".key")
			start("BIND=:443 ssl crt " + cert + " alpn http/1.1")
			break
		}
		c := newContainer(t, w, host)
		c.config.Cmd = service.Command
		c.config.Env = slices.Concat(c.config.Env, env, []string{"ROOKERY_SHARDS=4", "ROOKERY_RATE_LOGIN=0.001/4"})
		c.mount(service.Secrets[0].Target, deploySecret)
		c.Start()
		nodes = append(nodes, c)
	}
	nodes[0].awaitCluster(3)
	return nodes
}

// The Compose services form a cluster that HAProxy serves, and that Prometheus can chart and alert on.
func TestDeployCompose(t *testing.T) {
	w := harness.NewNetwork(t, clientHost)
	awaitSeries := startPrometheus(t, w)
	nodes := composeUp(t, w)
	alice, bob := restFrom(w, clientHost, proxyHost, 443), restFrom(w, clientHost, proxyHost, 8080)
	alice.Base = "https://" + w.Address(proxyHost)
	alice.HTTP.Transport.(*http.Transport).TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	for user, c := range map[string]*harness.REST{"alice": alice, "bob": bob} {
		harness.Eventually(t, "HAProxy has a node", func() error { return c.Call(t.Context(), "GET", "/readyz", "", nil) })
		c.SignUp(t, user, nodes[0].invite())
	}
	awaitSeries("sum(up) == 3")
	talkThroughProxy(t, alice, bob)
	checkLimitsPerClient(t, w)

	nodes[0].exec("rookery", "ctl", "backup", "--to", "/data/backup")
	for _, query := range dashboardQueries(t) {
		awaitSeries(query)
	}
	awaitSeries("count(rookery:bad_sends:rate5m and rookery:error_budget:rate5m > 0) == 2")
	awaitSeries(`rookery_api_requests_total{route="POST /v1/messages",code="unavailable"}`)

	// Once HAProxy has noticed a drained node, no request reaches it.
	nodes[0].exec("rookery", "ctl", "drain")
	harness.Eventually(t, "HAProxy avoids the drained node", func() (err error) {
		for range 6 {
			err = errors.Join(err, bob.Call(t.Context(), "GET", "/servingz", "", nil))
		}
		return err
	})
	nodes[0].Kill()
	bob.Send(t, "alice", "with two nodes")
	awaitSeries(`ALERTS{alertname="RookeryUnderReplicated"}`)
	nodes[1].Kill()
	awaitSeries(`ALERTS{alertname="RookeryMailboxesUnavailable",severity="critical"}`)
	nodes[2].Kill()
	harness.Eventually(t, "HAProxy tells event streams to retry", func() error {
		var last harness.Event
		if err := bob.Events(t.Context(), "", func(e harness.Event) error { last = e; return nil }); last.Retry == "" {
			return errors.Join(err, errors.New("no retry field"))
		}
		return nil
	})
}

// talkThroughProxy sends from a WebSocket to an event stream, and transfers a file.
func talkThroughProxy(t *testing.T, alice, bob *harness.REST) {
	t.Helper()
	conn, got, err := harness.SayHello(t, alice.Base+"/v1/ws", alice.Token, &websocket.DialOptions{HTTPClient: alice.HTTP})
	if !strings.Contains(got, `"welcome"`) {
		t.Fatalf("%q, %v", got, err)
	}
	defer func() { _ = conn.CloseNow() }()
	send := func(ref int, to string) error {
		return conn.Write(t.Context(), websocket.MessageText, []byte(harness.SendText(ref, harness.NewID(), to, "hello")))
	}
	err = bob.Events(t.Context(), "", func(e harness.Event) error {
		switch e.Name {
		case "drained":
			return errors.Join(send(2, ""), send(3, "bob")) // the first gives the dashboard an error to show
		case "deliver":
			return context.Canceled
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	photo, files := harness.RandomFile(1, 2<<20), harness.MediaClient{T: t, REST: alice}
	if err := files.Download(files.Upload("type=image", "image/jpeg", photo).ID, photo); err != nil {
		t.Error(err)
	}
}

// checkLimitsPerClient uses up one client's logins on every node, which must not affect another client.
func checkLimitsPerClient(t *testing.T, w *harness.Network) {
	t.Helper()
	login := func(from int) int {
		response, err := restFrom(w, from, proxyHost, 8080).Request(t.Context(), "POST", "/v1/devices", "{}")
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		return response.StatusCode
	}
	for range 30 {
		login(1)
	}
	if first, other := login(1), login(2); first != http.StatusTooManyRequests || other != http.StatusBadRequest {
		t.Errorf("the client over its limit got %d, and another got %d", first, other)
	}
}

// startPrometheus scrapes the nodes and evaluates the rules. It returns a function that waits
// until a query has a result.
func startPrometheus(t *testing.T, w *harness.Network) func(query string) {
	t.Helper()
	dir := t.TempDir()
	toolOutput(t, "cp", harness.Path("deploy/prometheus/rules.yaml"), dir)
	config := fmt.Sprintf(`{global: {scrape_interval: 1s, evaluation_interval: 1s}, rule_files: [rules.yaml],
  scrape_configs: [{job_name: rookery, static_configs: [{targets: ["%s:9091", "%s:9091", "%s:9091"]}]}]}`, w.Address(1), w.Address(2), w.Address(3))
	file := filepath.Join(dir, "prometheus.yaml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	startDaemon(w, clientHost, "prometheus", "--config.file", file, "--storage.tsdb.path", dir, "--log.level", "warn")
	api := restFrom(w, clientHost, clientHost, 9090)
	return func(query string) {
		t.Helper()
		harness.Eventually(t, query, func() error {
			var answer struct{ Data struct{ Result []any } }
			err := api.Call(t.Context(), "GET", "/api/v1/query?query="+url.QueryEscape(query), "", &answer)
			if err == nil && len(answer.Data.Result) == 0 {
				err = errors.New("no series")
			}
			return err
		})
	}
}

// dashboardQueries returns the queries of all panels, with values for Grafana's variables.
func dashboardQueries(t *testing.T) (queries []string) {
	t.Helper()
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	text, err := os.ReadFile(harness.Path("deploy/grafana/dashboard.json"))
	if err := errors.Join(err, json.Unmarshal(text, &dashboard)); err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$job", "rookery", "$__rate_interval", "5m", "$__range", "1h")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	return queries
}
