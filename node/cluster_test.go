package node

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/peer/mux"
	"github.com/rookery-im/rookery/internal/testing/cheaphash"
	"github.com/rookery-im/rookery/internal/testing/nettest"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/persistence/datadir"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

func TestMain(m *testing.M) {
	cheaphash.Enable()
	raftLogOf = slowableLogOf

	// A memberlist probe runs until its own timeout after Close.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/hashicorp/memberlist.(*Memberlist).probeNode"))
}

// testTimeout is how long a test waits for something that must happen.
const testTimeout = time.Minute

// testCluster starts the nodes of a cluster on loopback.
type testCluster struct {
	t    *testing.T
	seed string
}

func (w *testCluster) start(data string, change func(*Config)) *Node {
	w.t.Helper()
	cfg := DefaultConfig()
	cfg.Data, cfg.Listen, cfg.Admin, cfg.Shards = data, "127.0.0.1:0", "127.0.0.1:0", 2
	if testing.Verbose() {
		cfg.Log = slog.New(slog.NewTextHandler(w.t.Output(), nil))
	}
	if w.seed == "" {
		cfg.Place.Gossip = nettest.FreeAddress(w.t)
	} else {
		cfg.Place.Join = []string{w.seed}
	}
	if change != nil {
		change(&cfg)
	}
	n, err := Start(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	if w.seed == "" {
		for _, m := range n.agent.Gossip().Members() {
			w.seed = m.Gossip
		}
	}
	return n
}

func (w *testCluster) end(nodes ...*Node) {
	w.t.Helper()
	for _, n := range nodes {
		if err := n.Drain(); err != nil {
			w.t.Error(err)
		}
	}
}

// until waits for a condition on a node's view.
func (w *testCluster) until(n *Node, what string, is func(v *control.View) bool) *control.View {
	w.t.Helper()
	var v *control.View
	waittest.Every(w.t, 10*time.Millisecond, testTimeout, what, func() error {
		if v = n.agent.View(); v == nil || !is(v) {
			return fmt.Errorf("the view is %+v", v)
		}
		return nil
	})
	return v
}

// startAdmitted is start, and waits until the node has the response to its request for admission.
// A view can list the node before that, because the node waits a second before it asks again.
func (w *testCluster) startAdmitted(data string, change func(*Config)) *Node {
	w.t.Helper()
	seen := make(chan struct{})
	log := watchedLog{Writer: io.Discard, text: "this node is a member of the cluster", seen: sync.OnceFunc(func() { close(seen) })}
	if testing.Verbose() {
		log.Writer = w.t.Output()
	}
	n := w.start(data, func(c *Config) {
		c.Log = slog.New(slog.NewTextHandler(log, nil))
		change(c)
	})

	select {
	case <-seen:
	case <-time.After(testTimeout):
		w.t.Fatal("the node is not admitted")
	}
	return n
}

// watchedLog calls seen for each line that contains text.
type watchedLog struct {
	io.Writer
	text string
	seen func()
}

func (l watchedLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), l.text) {
		l.seen()
	}
	return l.Writer.Write(line)
}

func ready(count int) func(*control.View) bool {
	return func(v *control.View) bool {
		for _, m := range v.Members {
			if m.State != control.Ready {
				return false
			}
		}
		return len(v.Members) == count
	}
}

func (w *testCluster) admin(n *Node, method, path string) (int, string) {
	w.t.Helper()
	r, err := http.NewRequestWithContext(w.t.Context(), method, "http://"+n.AdminAddr()+path, nil)
	if err != nil {
		w.t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		w.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	return answer.StatusCode, string(text)
}

// A node joins by one address, shares the view and keys, and can send requests to
// the meta group. It keeps its identity across a restart, and stops when it is
// removed.
func TestNodeJoins(t *testing.T) {
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	w := &testCluster{t: t}
	one := w.start(t.TempDir(), nil)
	data := t.TempDir()
	two := w.start(data, nil)
	v := w.until(two, "it is not ready", ready(2))
	me, _ := v.Node(two.dir.Node())
	if me.Number != 2 || me.Peer == "" || me.Gossip == "" || !strings.HasPrefix(me.Clients, "ws://127.0.0.1:") {
		t.Errorf("known as %+v", me)
	}
	same := w.until(one, "the other has another view", func(o *control.View) bool { return o.Version >= v.Version })
	a, _ := v.Signing()
	b, ok := same.Signing()
	if !ok || a.ID != b.ID || !two.agent.Fresh() {
		t.Errorf("keys %q and %q, complete: %v", a.ID, b.ID, two.agent.Fresh())
	}

	if status, text := w.admin(two, "POST", "/v1/invites"); status != http.StatusCreated || !strings.Contains(text, "code") {
		t.Errorf("an invite: %d %s", status, text)
	}
	if status, text := w.admin(two, "POST", "/v1/keys"); status != http.StatusNoContent {
		t.Errorf("a key: %d %s", status, text)
	}
	w.until(two, "the new key has not come", func(v *control.View) bool { k, _ := v.Signing(); return k.ID != a.ID })
	if _, err := two.cluster.Call(t.Context(), &controlpb.Request{Body: &controlpb.Request_Redeem{Redeem: &controlpb.Redemption{Code: "NONE", User: "bob"}}}); !errors.Is(err, control.ErrInviteUnknown) {
		t.Errorf("an unknown invite: %v", err)
	}

	w.end(two)
	two = w.startAdmitted(data, func(c *Config) { c.Place.Join = nil }) // it knows where the others are
	v = w.until(one, "it is not back", func(v *control.View) bool { m, _ := v.Member(2); return m.Incarnation == 2 })
	if len(v.Members) != 2 {
		t.Errorf("members %+v", v.Members)
	}
	w.until(two, "it does not know that it is back", func(o *control.View) bool { return o.Version >= v.Version })
	if _, err := one.cluster.Call(t.Context(), &controlpb.Request{Body: &controlpb.Request_Remove{Remove: 2}}); err != nil {
		t.Fatal(err)
	}
	select {
	case <-two.Removed():
	case <-two.Done():
		t.Fatalf("the node stopped with %v", two.Err())
	case <-time.After(testTimeout):
		t.Fatal("the node keeps running")
	}
	w.end(two)
	two = w.start(data, nil)
	select {
	case <-two.Done():
	case <-time.After(testTimeout):
		t.Fatal("the node keeps running after a restart")
	}
	if !errors.Is(two.Err(), control.ErrRemoved) {
		t.Errorf("the node stopped with %v", two.Err())
	}
	w.end(two)
	w.end(one)
}

// A joining node never creates a cluster. It waits until a join address answers.
func TestNodeWaitsForItsCluster(t *testing.T) {
	t.Parallel()
	w := &testCluster{t: t}
	one := w.start(t.TempDir(), nil)
	seed, data := w.seed, one.cfg.Data
	w.end(one)
	two := w.start(t.TempDir(), nil)
	if err := two.Ready(); err == nil || hasJoined(two) {
		t.Error("ready or joined without a cluster")
	}
	if two.dir.Cluster() != "" || two.agent.View() != nil {
		t.Errorf("the node is in cluster %q", two.dir.Cluster())
	}
	one = w.start(data, func(c *Config) { c.Place.Gossip, c.Place.Join = seed, nil })
	w.until(two, "it is not taken in", ready(2))
	if !hasJoined(one) || !hasJoined(two) {
		t.Error("a member has not joined")
	}
	if got := two.agent.View().Cluster; got != one.dir.Cluster() {
		t.Errorf("the node is in cluster %s, the other in %s", got, one.dir.Cluster())
	}
	w.end(two, one)
}

// A node that joins under a running member's name must not replace it at its next downtime.
// The status reports the name until one of them has another.
func TestNamesakeReplacesNoRunningMember(t *testing.T) {
	t.Parallel()
	w := &testCluster{t: t}
	named := func(c *Config) { c.Bootstrap.NodeName = "pod" }
	one, two := w.start(t.TempDir(), named), w.start(t.TempDir(), named)
	w.until(one, "it would be replaced", func(v *control.View) bool { return ready(2)(v) && !v.Replaced(v.Members[0]) })
	if s, err := one.cluster.Status(t.Context()); err != nil || !strings.Contains(strings.Join(s.Problems(), " "), "node 2 has the same node-name") {
		t.Errorf("problems %q, %v", s.Problems(), err)
	}

	w.end(two)
	two = w.start(two.cfg.Data, nil)
	w.until(one, "it does not get its name back", func(v *control.View) bool { return v.Members[0].Name == "pod" })
	w.end(two, one)
}

func hasJoined(n *Node) bool {
	select {
	case <-n.Joined():
		return true
	default:
		return false
	}
}

// A member of another cluster is not admitted.
func TestNodeOfAnotherCluster(t *testing.T) {
	t.Parallel()
	w := &testCluster{t: t}
	one := w.start(t.TempDir(), nil)
	stranger := w.start(t.TempDir(), func(c *Config) { c.Place.Gossip, c.Place.Join = "127.0.0.1:0", nil })
	data, cluster := stranger.cfg.Data, stranger.dir.Cluster()
	w.until(stranger, "it has no cluster", ready(1))
	w.end(stranger)
	stranger = w.start(data, nil)
	if n, err := stranger.agent.Gossip().Join(); err == nil || n != 0 {
		t.Errorf("it has met %d, %v", n, err)
	}
	if err := errors.Join(one.agent.Displaced(), stranger.agent.Displaced()); err != nil {
		t.Errorf("a wrong join address stops a node: %v", err)
	}
	if v := stranger.agent.View(); v.Cluster != cluster || len(v.Members) != 1 || len(one.agent.View().Members) != 1 {
		t.Errorf("the node is in cluster %s, with %d members", v.Cluster, len(v.Members))
	}
	w.end(stranger, one)
}

// The first node of a cluster refuses to start without the data role.
func TestFirstNodeKeepsData(t *testing.T) {
	t.Parallel()
	cfg := DefaultConfig()
	cfg.Data, cfg.Listen, cfg.Admin, cfg.Place.Roles = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", []string{control.RoleGateway}
	if _, err := Start(cfg); err == nil || !strings.Contains(err.Error(), "roles") {
		t.Fatalf("it begins: %v", err)
	}
	cfg.Place.Roles = DefaultConfig().Place.Roles
	n, err := Start(cfg)
	if err != nil {
		t.Fatalf("refused with the wrong error: %v", err)
	}
	if err := n.Drain(); err != nil {
		t.Error(err)
	}
}

func TestJoiningDirectoryCreatesNoCluster(t *testing.T) {
	data := t.TempDir()
	d, err := datadir.Open(data)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(d.Prepare("0d3f2a52-64b9-4dfb-9f0f-3a5a2c1f7f10", datadir.Joins), d.Close()); err != nil {
		t.Fatal(err)
	}
	cfg := DefaultConfig()
	cfg.Data, cfg.Listen, cfg.Admin = data, "127.0.0.1:0", "127.0.0.1:0"
	if _, err := Start(cfg); !errors.Is(err, datadir.ErrOrigin) {
		t.Errorf("it creates a cluster: %v", err)
	}
}

func TestClusterConfigFaults(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*ClusterConfig)
		want   string // the settings at fault; empty if the config is valid
	}{
		{"alone", func(*ClusterConfig) {}, ""},
		{"join on this machine", func(p *ClusterConfig) { p.Join = []string{"127.0.0.1:7946", "localhost:1"} }, ""},
		{"join beyond it, without an address", func(p *ClusterConfig) { p.Join = []string{"10.0.0.1:7946"} }, "gossip, join"},
		{"beyond loopback", func(p *ClusterConfig) { p.Gossip = "10.0.0.2:7946" }, "gossip, cluster-key, node-cert, node-key, node-ca"},
		{"links beyond loopback", func(p *ClusterConfig) { p.Peer = "10.0.0.2:7947" }, "peer, cluster-key, node-cert, node-key, node-ca"},
		{"with a key alone", func(p *ClusterConfig) { p.Gossip, p.Key = "10.0.0.2:7946", "k" }, "gossip, cluster-key, node-cert, node-key, node-ca"},
		{"with all of it", func(p *ClusterConfig) { p.Gossip, p.Key, p.Cert, p.CertKey, p.CA = "10.0.0.2:7946", "k", "c", "k", "a" }, ""},
		{"half of TLS", func(p *ClusterConfig) { p.Gossip, p.Cert = "127.0.0.1:7946", "c" }, "node-cert, node-key, node-ca"},
		{"everywhere", func(p *ClusterConfig) { p.Gossip, p.Key, p.Cert, p.CertKey, p.CA = "0.0.0.0:7946", "k", "c", "k", "a" }, "gossip, advertise"},
		{"a name", func(p *ClusterConfig) { p.Gossip = "localhost:7946" }, "gossip"},
		{"advertised for nothing", func(p *ClusterConfig) { p.Advertise = "10.0.0.2" }, "advertise, gossip, join"},
		{"advertised with the port of gossip", func(p *ClusterConfig) { p.Gossip, p.Advertise = "127.0.0.1:7946", "127.0.0.1:7946" }, ""},
		{"advertised with a port", func(p *ClusterConfig) { p.Gossip, p.Advertise = "127.0.0.1:7946", "127.0.0.1:1" }, "advertise"},
		{"advertised beyond loopback", func(p *ClusterConfig) { p.Gossip, p.Advertise = "127.0.0.1:7946", "10.0.0.2" }, "advertise, cluster-key, node-cert, node-key, node-ca"},
		{"one port for both", func(p *ClusterConfig) { p.Gossip, p.Peer = "127.0.0.1:7946", "127.0.0.1:7946" }, "gossip, peer"},
		{"any port for both", func(p *ClusterConfig) { p.Gossip, p.Peer = "127.0.0.1:0", "127.0.0.1:0" }, ""},
		{"no roles", func(p *ClusterConfig) { p.Roles = nil }, "roles"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := DefaultConfig()
			cfg.Data, cfg.Listen, cfg.Admin = "d", ":0", ":0"
			c.change(&cfg.Place)
			err := cfg.Validate()
			var f *Fault
			if errors.As(err, &f) != (c.want != "") || f != nil && strings.Join(f.Settings, ", ") != c.want {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestClusterKeyIsRead(t *testing.T) {
	file := t.TempDir() + "/key"
	for text, good := range map[string]bool{
		"": false, "short": false, "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\n": true,
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if key, err := settings.ReadKey(file); (err == nil) != good || good && len(key) != 32 {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// A node that hung during its removal learns of it afterwards. Otherwise it would
// run for ever without serving its clients.
func TestRemovedNodeLearnsOfItLater(t *testing.T) {
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	w := &testCluster{t: t}
	one, two := w.start(t.TempDir(), nil), w.start(t.TempDir(), nil)
	w.until(two, "it is not ready", ready(2))
	w.dropControl(two, func(m *controlpb.Message) bool { return m.GetView() != nil })
	if _, err := one.cluster.Call(t.Context(), &controlpb.Request{Body: &controlpb.Request_Remove{Remove: 2}}); err != nil {
		t.Fatal(err)
	}
	select {
	case <-two.Removed():
	case <-time.After(testTimeout):
		t.Error("the node keeps running")
	}
	waittest.Until(t, "the loop has published that the node is not ready", func() bool { return two.Ready() != nil })
	if err := two.WaitReady(patientContext(t)); !errors.Is(err, errRemoved) {
		t.Errorf("WaitReady: %v", err)
	}
	w.end(two, one)
}

// Restarting a removed node fails, even if a view arrives before the refusal does.
func TestRemovedNodeIsRefusedByAView(t *testing.T) {
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	w := &testCluster{t: t}
	data := t.TempDir()
	one, two := w.start(t.TempDir(), nil), w.start(data, nil)
	w.until(two, "it is not ready", ready(2))
	w.end(two)
	w.dropControl(one, func(m *controlpb.Message) bool { return m.GetAsk().GetAdmit() != nil })
	if _, err := one.cluster.Call(t.Context(), &controlpb.Request{Body: &controlpb.Request_Remove{Remove: 2}}); err != nil {
		t.Fatal(err)
	}
	two = w.start(data, nil)
	select {
	case <-two.Done():
	case <-two.Removed():
	case <-time.After(testTimeout):
		t.Error("the node keeps running")
	}
	if !errors.Is(two.Err(), control.ErrRemoved) {
		t.Errorf("the node stopped with %v", two.Err())
	}
	w.end(two, one)
}

// dropControl makes a node ignore the control messages that match.
func (w *testCluster) dropControl(n *Node, match func(*controlpb.Message) bool) {
	w.t.Helper()
	done := make(chan struct{})
	if !n.first.conns.Post(func() {
		n.mux.Handle(mux.Control, func(from string, payload []byte) error {
			if m := new(controlpb.Message); proto.Unmarshal(payload, m) == nil && match(m) {
				return nil
			}
			return n.agent.Receive(from, payload)
		})
		close(done)
	}) {
		w.t.Fatal("the loop has ended")
	}
	<-done
}
