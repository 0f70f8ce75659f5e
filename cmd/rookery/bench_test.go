package main

import (
	"bytes"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/internal/testing/cheaphash"
	"github.com/rookery-im/rookery/transport/poll"
)

// becomeRookery makes the test binary run main. The bench starts it again as nodes and workers.
const becomeRookery = "BECOME_ROOKERY"

func TestMain(m *testing.M) {
	cheaphash.Enable()
	if os.Getenv(becomeRookery) != "" {
		main()
		return
	}
	if err := os.Setenv(becomeRookery, "1"); err != nil { // for child processes
		panic(err)
	}
	unsetOwnVariables()
	os.Exit(m.Run())
}

// unsetOwnVariables keeps the settings in a developer's shell from the commands under test.
func unsetOwnVariables() {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "ROOKERY_") && name != "ROOKERY_TORTURE" && name != becomeRookery {
			_ = os.Unsetenv(name)
		}
	}
}

// benchRun runs a scenario against its own node and returns the result and the progress output.
// Other tests share the machine, so a late generator is not a failure.
func benchRun(t *testing.T, args ...string) (*report.Result, string) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts nodes and workers")
	}
	if !poll.Supported {
		t.Skip("no epoll here: nothing can be measured")
	}
	dir := t.TempDir()
	result := filepath.Join(dir, "result.json")
	args = append(args, "--self", "--serve-flag", "--shards=4")
	args = append(append([]string{"bench"}, args...), "--dir", dir, "--allow-tmpfs", "--disk-probe", "50ms", "--json", result, "--html", filepath.Join(dir, "page.html"))
	var out bytes.Buffer
	// A file, not a buffer: workers write to it beside us.
	progress, err := os.Create(filepath.Join(dir, "progress"))
	if err != nil {
		t.Fatal(err)
	}
	defer progress.Close()
	code := run(t.Context(), args, streams{strings.NewReader(""), &out, progress})
	said, err := os.ReadFile(progress.Name())
	if err != nil {
		t.Fatal(err)
	}
	if code != 0 && !bytes.Contains(said, []byte("NOT VALID")) {
		t.Fatalf("exit code %d\n%s\n%s", code, said, out.String())
	}
	data, err := os.ReadFile(result)
	if err != nil {
		t.Fatal(err)
	}
	var r report.Result
	if err := json.Unmarshal(data, &r); err != nil {
		t.Fatal(err)
	}
	if err := r.Failed(); err != nil {
		t.Errorf("%v\n%s", err, out.String())
	}
	if page, err := os.ReadFile(filepath.Join(dir, "page.html")); err != nil || !bytes.Contains(page, []byte("</html>")) {
		t.Errorf("the page: %d bytes, %v", len(page), err)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "rookery-bench-*")); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	return &r, string(said)
}

// A short run of pairs produces every figure and accounts for every message.
func TestBenchPairs(t *testing.T) {
	t.Parallel()
	r, progress := benchRun(t, "pairs", "--users", "40", "--warm", "100ms", "--during", "500ms", "--checkpoints", "0")
	if r.Scenario != "pairs" || r.Rate == 0 || r.ServerCPUPerMillion == 0 || r.ClientCPUPerMillion == 0 || r.Window1 == nil || r.Window1.Rate == 0 {
		t.Errorf("figures are missing: %+v", r)
	}
	if r.SentMs == nil || r.DeliverMs == nil || r.ReceiptMs == nil || r.DiskSyncMs == nil || r.MaxStallMs == 0 {
		t.Errorf("latencies are missing: %+v", r)
	}
	if n := r.Tally; n.Sent < 100 || n.Accepted != n.Sent || n.Delivered != n.Sent || n.Receipted != n.Sent {
		t.Errorf("the account: %+v", n)
	}
	if len(r.Phases) != 3 || !strings.HasPrefix(r.Phases[1].Name, "open loop") {
		t.Fatalf("the open loop does not follow window 1, whose rate it takes: %+v", r.Phases)
	}
	if w := r.Phases[2]; w.Syncs == 0 || w.LogBytes == 0 || w.ResidentBytes == 0 || w.SentMs.Count < int64(w.Messages) {
		t.Errorf("of the node: %+v", w)
	}
	if !strings.Contains(progress, "limit overridden: rate of sends") {
		t.Errorf("the output does not list the lifted limits:\n%s", progress)
	}
}

// Two processes generate the load, and the node is killed in between: all that
// was stored is there.
func TestBenchKill(t *testing.T) {
	t.Parallel()
	r, progress := benchRun(t, "offline", "--users", "20", "--messages", "20", "--kill", "--workers", "2")
	if r.Tally.Sent != 400 || r.Tally.Delivered != 400 || r.StoreRate == 0 || r.DrainRate == 0 || r.RecoverSeconds == 0 {
		t.Errorf("got %+v", r)
	}
	if r.WaitingAnonymousBytes == 0 || r.MaxAnonymousBytes == 0 {
		t.Errorf("anonymous memory: %v while waiting, %v at most", r.WaitingAnonymousBytes, r.MaxAnonymousBytes)
	}
	if !strings.Contains(progress, "2 processes") || !strings.Contains(progress, "killed") {
		t.Errorf("got\n%s", progress)
	}
}

// Sessions on simulated sockets attach, use memory and receive their messages.
func TestBenchIdleOnSimulatedSockets(t *testing.T) {
	t.Parallel()
	r, progress := benchRun(t, "idle", "--stand-in", "--sessions", "600", "--sample", "400", "--rest", "200ms", "--serve-flag", "--hibernate-after=1s")
	if r.Sessions != 600 || r.Tally.Sent != 400 || r.Tally.Delivered != 400 || r.Tally.Receipted != 400 {
		t.Errorf("got %+v, %d sessions", r.Tally, r.Sessions)
	}
	weighed := r.BytesPerSession > 0 && r.Resident != nil && r.Resident.Heap != 0
	leftOut := strings.Contains(strings.Join(r.Notes, " "), "bytesPerSession is omitted") // so few sessions take only about 2 MiB
	if weighed == leftOut || r.MaxPauseMs == 0 || r.MaxStallMs == 0 {
		t.Errorf("figures are missing: %+v, %+v", r, r.Resident)
	}
	if weighed && math.Abs(r.Resident.Sum()-r.BytesPerSession) > 1 {
		t.Errorf("the parts are %v, the whole %v", r.Resident.Sum(), r.BytesPerSession)
	}
	if !strings.Contains(progress, "limit overridden: descriptors") || !slices.ContainsFunc(r.Node.Lifted, func(s string) bool { return strings.Contains(s, "simulated sockets") }) {
		t.Errorf("the report does not list the lifted limits: %v\n%s", r.Node.Lifted, progress)
	}
	if !slices.ContainsFunc(r.Notes, func(s string) bool { return strings.Contains(s, "400 of the 600") }) {
		t.Errorf("the notes do not mention the sampling: %v", r.Notes)
	}
}

// Every member gets every message, whether it was active, hibernating or offline, and so does every subscriber.
func TestBenchGroups(t *testing.T) {
	t.Parallel()
	r, _ := benchRun(t, "groups", "--members", "100", "--groups", "2", "--hibernating", "3", "--rate", "100", "--pair-users", "20",
		"--subscribers", "99", "--warm", "100ms", "--during", "500ms", "--checkpoints", "0", "--checkpoint-every", "300ms", "--serve-flag", "--hibernate-after=1s")
	if n := r.Tally; n.Receipted >= n.Sent || n.Delivered < n.Sent+98*(3+50) || (n.Delivered-n.Sent)%98 != 0 {
		t.Errorf("a group message or post has 99 deliveries, a direct one has 1, and a post has no receipt: %+v", n)
	}
	if p := r.Phases[0]; p.Messages != 3 || p.Activations < 3*99 {
		t.Errorf("hibernating: %+v", p)
	}
	if r.PairCPUMicros == 0 || r.ActiveMember.Pairs == 0 || r.LastMemberMs == nil || r.LastMemberMs.P50 == 0 || r.LastSubscriberMs == nil {
		t.Errorf("figures are missing: %+v", r)
	}
}

// Every message of phones reaches its recipients, the offline ones too, and gets its receipts.
func TestBenchPhones(t *testing.T) {
	t.Parallel()
	r, _ := benchRun(t, "phones", "--users", "72", "--chats", "mixed", "--rate", "600", "--warm", "0s", "--during", "500ms", "--search=false")
	const earlier = 72*12 + 10 + 2 // 80 users make 10 groups of 8, and 2 of 40
	if n := r.Tally; r.SetupMessages != earlier || n.Sent <= earlier || n.Receipted != n.Sent || n.Delivered < n.Sent+10*6+2*38 || len(r.Problems) > 0 {
		t.Errorf("%d messages of the setup, want %d; the account: %+v, %v", r.SetupMessages, earlier, n, r.Problems)
	}
	if r.Phases[0].Messages > 50 && (r.Mixed.Entries == 0 || r.Mixed.Mutations < r.Mixed.Entries) {
		t.Errorf("figures are missing: %+v", r.Mixed)
	}
}

// With --resident, the node keeps its default hibernation and checkpoint intervals. The flag also works together with
// --tls.
func TestBenchResidentPhonesWithTLS(t *testing.T) {
	t.Parallel()
	r, _ := benchRun(t, "phones", "--resident", "--tls", "--users", "40", "--chats", "direct", "--rate", "200", "--warm", "0s", "--during", "300ms", "--search=false")
	if r.Population != "resident" || r.Node.CheckpointEvery != "1m0s" || strings.Contains(strings.Join(r.Node.Set, " "), "hibernate") {
		t.Errorf("%s users on %+v", r.Population, r.Node)
	}
	if !r.TLS || len(r.Phases) != 1 {
		t.Errorf("TLS %v, with the phases %+v", r.TLS, r.Phases)
	}
}

// Figures that do not mean what their names say are marked.
func TestBenchPhonesMarksMisleadingFigures(t *testing.T) {
	t.Parallel()
	r, _ := benchRun(t, "phones", "--users", "40", "--history", "0", "--chats", "direct", "--rate", "0.001", "--warm", "0s", "--during", "100ms",
		"--search=false", "--resident", "--serve-flag", "--hibernate-after=1s")
	if said := strings.Join(r.Invalid, "; "); r.Valid || !strings.Contains(said, "no delivery") {
		t.Errorf("a phase without a delivery is invalid for %q", said)
	}
	if notes := strings.Join(r.Notes, "; "); !strings.Contains(notes, "may not be resident") {
		t.Errorf("with other timers the notes are %q", notes)
	}
}

// Wrong calls are refused before anything is started.
func TestBenchCalls(t *testing.T) {
	empty := filepath.Join(t.TempDir(), "empty.json")
	if err := os.WriteFile(empty, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"nothing"}, 2, "unknown scenario"},
		{[]string{"pairs", "--runs", "0", "--payload", "3"}, 2, "payload"},
		{[]string{"pairs", "left", "over"}, 2, "left"},
		{[]string{"compare", "a"}, 2, "two files"},
		{[]string{"pairs", "--serve-flag", "--ws-echo"}, 2, "--self"},
		{[]string{"idle", "--stand-in"}, 2, "--self"},
		{[]string{"pairs", "--self", "--dir", t.TempDir(), "--users", "3"}, 2, "even"},
		{[]string{"pairs", "--admin", filepath.Join(t.TempDir(), "nobody.sock")}, 1, "nobody.sock"},
		{[]string{"phones", "--self", "--resident", "--hibernate-after", "5s"}, 2, "cannot be combined"},
		{[]string{"pairs", "--runs", "0", "--json", filepath.Join(t.TempDir(), "absent", "result.json")}, 2, "json: the directory"},
		{[]string{"compare", empty, empty}, 1, "is not a benchmark result"},
		{[]string{"pairs", "--require", "deliverMs.p98<1"}, 2, "no metric deliverMs.p98"},
		{[]string{"pairs", "--addr", "localhost"}, 2, "HOST:PORT"},
		{[]string{"phones", "--rate", "100,0,300"}, 2, "rate: 0"},
		{[]string{"phones", "--connects", "1000"}, 2, "offline users"},
		{[]string{"peak", "--self", "--rolling-restart"}, 2, "rolling-restart: requires --self and --nodes 3"},
		{[]string{"browsers", "--sessions", "1", "--kill-one"}, 2, "kill-one: requires --self and --nodes 3"},
		{[]string{"browsers", "--sessions", "1", "--nodes", "3", "--kill-one", "--restart-one"}, 2, "kill-one: cannot be combined"},
		{[]string{"peak", "--accounts", "100"}, 2, "accounts: 100"},
		{[]string{"pairs", "--self", "--delete-users"}, 2, "cannot be combined"},
		{nil, 0, ""},
		{[]string{"pairs", "--help"}, 0, "window"},
	} {
		var out, problems bytes.Buffer
		code := run(t.Context(), append([]string{"bench"}, c.args...), streams{strings.NewReader(""), &out, &problems})
		if code != c.code || !strings.Contains(problems.String(), c.want) {
			t.Errorf("%v: code %d, %q", c.args, code, problems.String())
		}
	}
}

// An in-memory file system is rejected without --allow-tmpfs.
func TestBenchRefusesMemory(t *testing.T) {
	const memory = "/dev/shm"
	if _, err := os.Stat(memory); err != nil {
		t.Logf("no %s here", memory)
		return
	}
	var out, problems bytes.Buffer
	code := run(t.Context(), []string{"bench", "pairs", "--self", "--dir", memory}, streams{strings.NewReader(""), &out, &problems})
	if code != 1 || !strings.Contains(problems.String(), "--allow-tmpfs") {
		t.Errorf("code %d, %q", code, problems.String())
	}
}

func TestBenchChoosesItsNodesAddresses(t *testing.T) {
	var out, problems bytes.Buffer
	code := run(t.Context(), []string{"bench", "pairs", "--serve-flag", "--listen=127.0.0.1:0"}, streams{strings.NewReader(""), &out, &problems})
	if code == 0 || !strings.Contains(problems.String(), "chooses the node's addresses") {
		t.Errorf("code %d, %q", code, problems.String())
	}
}

// Every message of a load on three nodes is accounted for.
func TestBenchCluster(t *testing.T) {
	t.Parallel()
	r, progress := benchRun(t, "pairs", "--nodes", "3", "--users", "24", "--windows", "1", "--open", "0", "--warm", "100ms", "--during", "300ms")
	if r.Tally.Sent == 0 || r.Tally.Delivered != r.Tally.Sent || r.Tally.Receipted != r.Tally.Sent {
		t.Errorf("got %+v\n%s", r.Tally, progress)
	}
	if !slices.Contains(r.Node.Set, "3 nodes") || r.Node.Replicas != 3 || r.Node.History {
		t.Errorf("the report does not mention three nodes: %+v", r.Node)
	}
}
