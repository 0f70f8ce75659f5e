package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/report"
	"github.com/rookery-im/rookery/bench/target"
	"github.com/rookery-im/rookery/transport/poll"
)

// watchedOutput calls a function for each write.
type watchedOutput struct {
	bytes.Buffer
	seen func(text string)
}

func (w *watchedOutput) Write(b []byte) (int, error) {
	w.seen(string(b))
	return w.Buffer.Write(b)
}

// benchExit runs the bench, interrupts it at the first line that has stopAt unless that is empty,
// and returns its exit code, its result and its error output.
func benchExit(t *testing.T, stopAt string, args ...string) (code int, r report.Result, said string) {
	t.Helper()
	if !poll.Supported {
		t.Skip("no epoll here: nothing can be measured")
	}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	progress := &watchedOutput{seen: func(text string) {
		if stopAt != "" && strings.Contains(text, stopAt) {
			interrupt()
		}
	}}
	file := filepath.Join(t.TempDir(), "result.json")
	args = slices.Concat([]string{"bench"}, args, []string{"--allow-tmpfs", "--disk-probe", "0", "--json", file})
	code = run(ctx, args, streams{strings.NewReader(""), &bytes.Buffer{}, progress})

	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, progress.String())
	}
	return code, r, progress.String()
}

// An interrupted run writes the phase that it was in, and counts no message under way as missing.
func TestBenchInterrupted(t *testing.T) {
	t.Parallel()
	code, r, said := benchExit(t, " cores\n", "pairs", "--verbose", "--self", "--serve-flag", "--shards=4", "--users", "10", "--windows", "none", "--open", "50", "--warm", "0s", "--during", "1h")
	if code != 1 || r.Incomplete == "" || r.Valid || r.Failed() != nil || len(r.Timeline) == 0 || len(r.Phases) != 1 || r.Phases[0].Messages == 0 || r.DeliverMs == nil {
		t.Errorf("code %d, %+v\n%s", code, r, said)
	}
}

// signalNode returns a function that reads the bench's output, and sends a signal to its node at the first line that has at.
func signalNode(t *testing.T, signal, at string) func(text string) (sent bool) {
	var pid string
	return func(text string) bool {
		if _, rest, found := strings.Cut(text, ", process "); found {
			pid = strings.TrimSpace(rest)
		}
		if pid == "" || !strings.Contains(text, at) {
			return false
		}
		if err := exec.Command("sh", "-c", "kill -$0 $1", signal, pid).Run(); err != nil {
			t.Error(err)
		}
		pid = ""
		return true
	}
}

// A run of an hour ends when its node dies, and when it is interrupted while the node hangs. Neither meets a bound.
func TestBenchEndsWithoutItsNode(t *testing.T) {
	t.Parallel()
	if testing.Short() || !poll.Supported {
		t.Skip("starts a node")
	}
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("whsec_"+strings.Repeat("0123abcd", 6)), 0o600); err != nil {
		t.Fatal(err)
	}
	const patience = 2 * time.Minute // that of one call to a node that hangs
	for signal, want := range map[string]string{"KILL": ") ended with signal: killed", "STOP": "the run was interrupted by a signal"} {
		began := time.Now()
		ctx, interrupt := context.WithTimeout(t.Context(), patience)
		defer interrupt()
		send := signalNode(t, signal, " cores\n")
		said := &watchedOutput{seen: func(text string) {
			if send(text) && signal == "STOP" {
				interrupt()
			}
		}}

		var out bytes.Buffer
		args := strings.Fields(`bench pairs --self --verbose --serve-flag --shards=4 --allow-tmpfs --disk-probe 0 --users 10 --windows none --open 50
			--warm 0s --during 1h --require missing==0 --json - --serve-flag --webhook-url=http://me:hunter2@127.0.0.1:1/`)
		code := run(ctx, append(args, "--serve-flag", "--webhook-secret-file="+secret), streams{strings.NewReader(""), &out, said})
		var r report.Result
		if err := json.Unmarshal(out.Bytes(), &r); err != nil {
			t.Fatalf("%v\n%s", err, said)
		}
		if code != 1 || !strings.HasSuffix(r.Incomplete, want) || time.Since(began) > patience || len(r.Met) > 0 || (r.DeliverMs == nil) != (signal == "KILL") {
			t.Errorf("%s: code %d, met %q\n%s", signal, code, r.Met, said)
		}
		if strings.Contains(out.String()+said.String(), "hunter2") {
			t.Errorf("the password of a URL is in the JSON or in this:\n%s", said)
		}
	}
}

// An interruption while the node starts is not the node's fault.
func TestBenchInterruptedAtTheStart(t *testing.T) {
	if testing.Short() || !poll.Supported {
		t.Skip("starts a process")
	}
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var said bytes.Buffer
	args := []string{"bench", "pairs", "--self", "--dir", t.TempDir(), "--allow-tmpfs", "--binary", script(t, "exec sleep 1")}
	code := run(ctx, args, streams{strings.NewReader(""), &bytes.Buffer{}, &said})
	if code != 1 || said.String() != "rookery: bench pairs: the run was interrupted by a signal\n" {
		t.Errorf("exit code %d\n%s", code, &said)
	}
}

// Sends that the server refuses for good end with 1, and the bench names the setting.
func TestBenchRefusedSends(t *testing.T) {
	t.Parallel()
	code, r, said := benchExit(t, "", "pairs", "--self", "--serve-flag", "--shards=4", "--serve-flag", "--users-cannot=start-chats",
		"--users", "4", "--windows", "none", "--open", "100", "--warm", "0s", "--during", "300ms", "--require", "tally.refused==0")
	if why := strings.Join(r.Invalid, " "); code != 1 || !strings.Contains(why, "users-cannot") || !strings.Contains(said, "MISSED: tally.refused") {
		t.Errorf("code %d, %+v\n%s", code, r.Tally, said)
	}
}

// A run that is longer than a token's life renews the tokens, and loses nothing.
func TestBenchRenewsTokens(t *testing.T) {
	t.Parallel()
	r, _ := benchRun(t, "pairs", "--serve-flag", "--token-life=2s", "--users", "4", "--windows", "none", "--open", "20", "--warm", "0s", "--during", "4s")
	if notes := strings.Join(r.Notes, " "); !strings.Contains(notes, "token-life") || r.LostConnections != 0 {
		t.Errorf("%d connections lost; %s", r.LostConnections, notes)
	}
}

// A ramp of peak has a phase for each rate, in which phones visit, on a node with nothing lifted.
func TestBenchPeak(t *testing.T) {
	t.Parallel()
	r, _ := benchRun(t, "peak", "--users", "40", "--accounts", "300", "--history", "0", "--rate", "30,60", "--warm", "0s", "--during", "1s", "--costs=false")
	if len(r.Phases) != 2 || r.Phases[0].OfferedVisits != 10 || r.Phases[1].OfferedVisits != 20 || r.Phases[0].OfferedDeliveries != 30 || r.VisitMs == nil || len(r.Timeline) == 0 {
		t.Fatalf("%+v", r)
	}
	if !r.TLS || r.Nodes != 1 || r.ResidentBytes == 0 || len(r.Node.Lifted) > 0 || strings.Contains(strings.Join(r.Node.Set, " "), "rate") {
		t.Errorf("%+v", r)
	}
}

// Against a running node, the bench does without push targets, and deletes its own users and no others.
func TestBenchDeletesItsUsers(t *testing.T) {
	t.Parallel()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	n, err := target.Self(t.Context(), target.SelfConfig{Binary: binary, Dir: t.TempDir(), Limited: true, Extra: []string{"--shards=4"}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if _, err := n.MakeUsers(t.Context(), "bench-other-", 1, 1, func(int) {}); err != nil {
		t.Fatal(err)
	}

	admin := filepath.Join(filepath.Dir(n.About.Data), "admin.sock")
	_, r, said := benchExit(t, "", "phones", "--addr", n.Endpoints[0].URL(), "--admin", admin, "--delete-users",
		"--users", "40", "--history", "0", "--chats", "mixed", "--rate", "200", "--warm", "0s", "--during", "300ms", "--search=false")
	if r.Incomplete != "" || r.Failed() != nil || r.Nodes != 1 || r.MaxAnonymousBytes == 0 || !strings.Contains(strings.Join(r.Notes, " "), "push-allow-networks") {
		t.Errorf("%+v\n%s", r, said)
	}
	var users bytes.Buffer
	if code := run(t.Context(), []string{"ctl", "--admin", admin, "user", "list"}, streams{strings.NewReader(""), &users, &users}); code != 0 ||
		strings.Count(users.String(), "bench-") != 1 || !strings.Contains(users.String(), "bench-other-0") {
		t.Errorf("code %d, and these users are left:\n%s\n%s", code, users.String(), said)
	}
	if _, log, _ := call(t, "ctl", "--admin", admin, "audit"); strings.Count(log, "bench-users:drop") != 1 || strings.Contains(log, "DELETE") {
		t.Errorf("the deletion must take one entry of the audit log:\n%s", log)
	}
	if strings.Contains(said, "some groups") {
		t.Errorf("the owners have not deleted their groups:\n%s", said)
	}

	// That entry names no user, so the call must not delete others. It may be repeated.
	if err := n.DeleteUsers(t.Context(), &target.Made{Users: []string{"bench-other-0"}}); err == nil || !strings.Contains(err.Error(), "was not created by") {
		t.Errorf("deleting another user: %v", err)
	}
	if err := n.DeleteUsers(t.Context(), &target.Made{Users: []string{"bench-00000000-0"}}); err != nil {
		t.Errorf("deleting a user who has gone: %v", err)
	}
}

// With a requirement, compare tests new over old, and trusts no run that is not valid.
func TestBenchCompareRequires(t *testing.T) {
	write := func(text string) string {
		path := filepath.Join(t.TempDir(), "result.json")
		if err := os.WriteFile(path, []byte(`{"scenario":"pairs",`+text+`}`), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	old, slower, invalid := write(`"valid":true,"rate":100`), write(`"valid":true,"rate":80`), write(`"valid":false,"rate":100`)
	for _, c := range []struct {
		args []string
		code int
	}{
		{[]string{old, slower, "--require", "rate>0.7"}, 0},
		{[]string{"--require", "rate>0.9", old, slower}, 1},
		{[]string{old, invalid, "--require", "rate>0.9"}, 1},
		{[]string{old, invalid}, 0},
	} {
		var out bytes.Buffer
		if code := run(t.Context(), append([]string{"bench", "compare"}, c.args...), streams{strings.NewReader(""), &out, &out}); code != c.code {
			t.Errorf("%v: code %d\n%s", c.args, code, out.String())
		}
	}
}

// One command restarts three nodes with TLS under traffic, accounts for every message, and reports the figures.
func TestBenchRollingRestart(t *testing.T) {
	r, _ := benchRun(t, "peak", "--nodes", "3", "--rolling-restart", "--users", "90", "--accounts", "200", "--history", "0", "--rate", "20", "--connects", "1", "--warm", "0s", "--during", "1s")
	if len(r.Phases) != 2 || r.Phases[1].Chats != "mixed" || len(r.Stops) != 3 || r.Restart.MovedPerSecond == 0 || r.Restart.WorstP99Ms == 0 || r.Restart.MostShares < 1 {
		t.Errorf("%d phases, %+v", len(r.Phases), r.Restart)
	}
}

// A pause in the first step of a ramp misses the bound, although the last step is fast. The JSON is alone on standard output.
func TestBenchOutageInAnEarlierStep(t *testing.T) {
	t.Parallel()
	if testing.Short() || !poll.Supported {
		t.Skip("starts a node")
	}
	var pid string
	var once sync.Once
	var pausing sync.WaitGroup
	defer pausing.Wait()
	said := &watchedOutput{seen: func(text string) {
		if _, rest, found := strings.Cut(text, ", process "); found {
			pid = strings.TrimSpace(rest)
		}
		if strings.Contains(text, " mixed-60 ") {
			once.Do(func() {
				pausing.Go(func() {
					if err := exec.Command("sh", "-c", "kill -STOP $0; sleep 4; kill -CONT $0", pid).Run(); err != nil {
						t.Error(err)
					}
				})
			})
		}
	}}

	var out bytes.Buffer
	args := strings.Fields(`bench quick --serve-flag --shards=4 --allow-tmpfs --disk-probe 0 --users 40 --accounts 200 --history 0
		--rate 60,61 --warm 0s --during 3s --require deliverMs.p99<3000 --json -`)
	code := run(t.Context(), args, streams{strings.NewReader(""), &out, said})
	var r report.Result
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	if code != 1 || !slices.Equal(r.Missed, []string{"deliverMs.p99<3000"}) || r.DeliverMs.P95 == 0 || r.Phases[1].WithWarmUp == nil {
		t.Errorf("code %d, missed %q\n%s", code, r.Missed, said)
	}
}

// A limit that leaves the groups incomplete is named.
func TestBenchNamesTheLimitOnStrangers(t *testing.T) {
	t.Parallel()
	if testing.Short() || !poll.Supported {
		t.Skip("starts a node")
	}
	args := strings.Fields("bench quick --serve-flag --shards=4 --serve-flag --strangers-per-day=5 --allow-tmpfs --disk-probe 0 --users 40 --accounts 200")
	if code, _, said := call(t, args...); code != 1 || !strings.Contains(said, "the server's strangers-per-day") {
		t.Errorf("code %d\n%s", code, said)
	}
}
