package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/load/ledger"
	"github.com/rookery-im/rookery/bench/load/wire"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	"github.com/rookery-im/rookery/transport/poll"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const timeout = 20 * time.Second

// run has pairs send so many messages each and returns the audit and the status. A dishonest
// node may never let them finish, so the run also ends when it is quiet and found counts a violation.
func run(t *testing.T, n *fakeNode, users, each int, found func(ledger.Tally) uint64) (ledger.Tally, Status, *Report) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	w, err := StartLocal(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	}()
	s := Setup{Targets: n.targets, Run: ledger.Run{Start: 1 << 40, Tag: 7}, FirstFlow: 1000, Payload: 100, Subnet: 1, Probes: []Device{{Token: "probe"}}, ProbeEvery: time.Millisecond}
	for i := range users {
		name := fmt.Sprintf("user%d", i)
		s.Users = append(s.Users, User{name, []Device{{Number: 1, Token: name}}})
		s.Flows = append(s.Flows, Flow{User: i, To: i ^ 1})
	}
	do := func(o Order) Reply {
		r, err := w.Do(ctx, o)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	until := func(what string, so func(Status) bool) (st Status) {
		waittest.For(t, what, func() error {
			if st = do(Order{Status: true}).Status; !so(st) {
				return fmt.Errorf("%+v", st)
			}
			return nil
		})
		return st
	}
	do(Order{Setup: &s})
	do(Order{Connect: &Connect{AtOnce: 10}})
	until("connect", func(s Status) bool { return s.Wanted == users+1 && s.Live == s.Wanted })
	do(Order{Drive: &Drive{Window: 8, Limit: each}})
	st := until("send", func(s Status) bool {
		quiet := s.Now-s.LastDelivered > int64(200*time.Millisecond) && s.LastDelivered > 0
		return s.Tally.Sent >= uint64(users*each) && s.Open == 0 || quiet && found != nil && found(do(Order{Report: true}).Report.Tally) > 0
	})
	do(Order{Halt: true})
	rep := do(Order{Report: true}).Report
	return rep.Tally, st, rep
}

// A correct node passes the audit, for every message.
func TestAnHonestNode(t *testing.T) {
	if !poll.Supported {
		t.Skip("no epoll here")
	}
	tally, st, rep := run(t, startFake(t, nil), 20, 200, nil)
	if tally.Wrong() != 0 || tally.Sent != 4000 || tally.Accepted != 4000 || tally.Delivered != 4000 || tally.Receipted != 4000 {
		t.Errorf("%+v\n%q", tally, st.Problems)
	}
	if len(st.Problems) > 0 || st.Open != 0 || st.Lost != 0 {
		t.Errorf("%+v", st)
	}
	if rep.Sent.Count() != 4000 || rep.Delivered.Count() != 4000 || rep.Receipted.Count() != 4000 || rep.Ping.Count() == 0 || rep.PingLate.Count() == 0 || rep.Hello.Count() != 21 {
		t.Errorf("%d, %d, %d, %d, %d were timed", rep.Sent.Count(), rep.Delivered.Count(), rep.Receipted.Count(), rep.Ping.Count(), rep.Hello.Count())
	}
}

// A single violation of any guarantee is detected.
func TestADishonestNode(t *testing.T) {
	if !poll.Supported {
		t.Skip("no epoll here")
	}
	type frames = []*clientpb.ServerFrame
	// at calls fn for the tenth frame to user1 that is picked.
	at := func(pick func(*clientpb.ServerFrame) bool, fn func(*clientpb.ServerFrame) frames) func(string, *clientpb.ServerFrame) frames {
		n := 0
		return func(user string, f *clientpb.ServerFrame) frames {
			if user == "user1" && pick(f) {
				if n++; n == 10 {
					return fn(f)
				}
			}
			return frames{f}
		}
	}
	deliver := func(f *clientpb.ServerFrame) bool { return f.GetDeliver() != nil }
	sent := func(f *clientpb.ServerFrame) bool { return f.GetSent() != nil }
	receipt := func(f *clientpb.ServerFrame) bool { return f.GetReceipt() != nil }
	changed := func(change func(f *clientpb.ServerFrame)) func(*clientpb.ServerFrame) frames {
		return func(f *clientpb.ServerFrame) frames {
			f = proto.CloneOf(f)
			change(f)
			return frames{f}
		}
	}
	// swapped holds the tenth back until after the eleventh; their seqs are right.
	swapped := func() func(string, *clientpb.ServerFrame) frames {
		n := 0
		var held *clientpb.ServerFrame
		return func(user string, f *clientpb.ServerFrame) frames {
			if user != "user1" || f.GetDeliver() == nil {
				return frames{f}
			}
			switch n++; n {
			case 10:
				held = proto.CloneOf(f)
				return nil
			case 11:
				next := proto.CloneOf(f)
				held.GetDeliver().Seq, next.GetDeliver().Seq = next.GetDeliver().GetSeq(), held.GetDeliver().GetSeq()
				return frames{next, held}
			}
			return frames{f}
		}
	}
	for _, c := range []struct {
		name  string
		harm  func(string, *clientpb.ServerFrame) frames
		found func(ledger.Tally) uint64
	}{
		{"a message lost", at(deliver, func(*clientpb.ServerFrame) frames { return nil }), func(t ledger.Tally) uint64 { return t.Missing }},
		{"a message doubled", at(deliver, func(f *clientpb.ServerFrame) frames { return frames{f, f} }), func(t ledger.Tally) uint64 { return t.Duplicates }},
		{"two messages swapped", swapped(), func(t ledger.Tally) uint64 { return t.OutOfOrder }},
		{"an order left out", at(deliver, changed(func(f *clientpb.ServerFrame) { f.GetDeliver().Order += 5 })), func(t ledger.Tally) uint64 { return t.OutOfOrder }},
		{"a payload changed", at(deliver, changed(func(f *clientpb.ServerFrame) { f.GetDeliver().Payload[50]++ })), func(t ledger.Tally) uint64 { return t.Corrupt }},
		{"a sender changed", at(deliver, changed(func(f *clientpb.ServerFrame) { f.GetDeliver().From.User = "user3" })), func(t ledger.Tally) uint64 { return t.Corrupt }},
		{"a seq that falls", at(deliver, changed(func(f *clientpb.ServerFrame) { f.GetDeliver().Seq = 1 })), func(t ledger.Tally) uint64 { return t.Corrupt }},
		{"a message that was never sent", at(deliver, func(f *clientpb.ServerFrame) frames {
			stray := proto.CloneOf(f)
			stray.GetDeliver().Id = "01935b3e-0000-7000-8000-000000000001"
			return frames{stray, f}
		}), func(t ledger.Tally) uint64 { return t.Phantoms }},
		{"an answer lost", at(sent, func(*clientpb.ServerFrame) frames { return nil }), func(t ledger.Tally) uint64 { return t.Unanswered }},
		{"an answer doubled", at(sent, func(f *clientpb.ServerFrame) frames { return frames{f, f} }), func(t ledger.Tally) uint64 { return t.Duplicates }},
		{"an early receipt", at(receipt, changed(func(f *clientpb.ServerFrame) { f.GetReceipt().DeliveredUpTo += 1000 })), func(t ledger.Tally) uint64 { return t.BadReceipts }},
		{"a read that was never sent", at(receipt, changed(func(f *clientpb.ServerFrame) { f.GetReceipt().ReadUpTo = 1 })), func(t ledger.Tally) uint64 { return t.BadReceipts }},
	} {
		t.Run(c.name, func(t *testing.T) {
			tally, st, _ := run(t, startFake(t, c.harm), 4, 100, c.found)
			if c.found(tally) == 0 || tally.Wrong() == 0 {
				t.Errorf("the violation was not detected: %+v\n%q", tally, st.Problems)
			}
		})
	}
}

// After a retryable error, all later messages are resent in order, and the wait counts toward their
// latency.
func TestSendingAgain(t *testing.T) {
	if !poll.Supported {
		t.Skip("no epoll here")
	}
	n := startFake(t, nil)
	sends, refused := 0, map[string]bool{}
	n.mu.Lock()
	n.refuse = func(id string) bool {
		if sends++; sends%37 != 0 || refused[id] {
			return false
		}
		refused[id] = true
		return true
	}
	n.mu.Unlock()
	tally, st, rep := run(t, n, 4, 200, nil)
	n.mu.Lock() // refuse is called with it
	defer n.mu.Unlock()
	if tally.Wrong() != 0 || tally.Accepted != 800 || tally.Delivered != 800 || len(st.Problems) > 0 {
		t.Errorf("%+v\n%q", tally, st.Problems)
	}
	if len(refused) < 10 || tally.AskedAgain < uint64(len(refused)) || st.Errors != tally.AskedAgain {
		t.Errorf("%d were refused, %d sent again, %d errors", len(refused), tally.AskedAgain, st.Errors)
	}
	if rep.Codes["unavailable"] != uint64(len(refused)) || rep.Codes["failed_precondition/out_of_order"] == 0 {
		t.Errorf("codes %v", rep.Codes)
	}
	if all, last := rep.Sent.Longest(), rep.Attempt.Longest(); all < 3*time.Millisecond || last > all {
		t.Errorf("the longest took %v, its last attempt %v", all, last)
	}
}

// Devices whose address is dead try the next, and no message counts as missing.
func TestADeadAddress(t *testing.T) {
	if !poll.Supported {
		t.Skip("no epoll here")
	}
	n, dead := startFake(t, nil), startFake(t, nil)
	dead.listen.Close()
	n.targets = append(n.targets, dead.targets...)
	tally, st, _ := run(t, n, 4, 10, nil)
	if tally.Wrong() != 0 || tally.Delivered != 40 || st.Retries != 2 || !strings.Contains(st.Failure, dead.targets[0].Host) {
		t.Errorf("%+v", st)
	}
}

// A device that gets goAway returns when and where it was told to, which is no lost connection. One that
// hears nothing for two heartbeats gives its connection up.
func TestLeavingAConnection(t *testing.T) {
	if !poll.Supported {
		t.Skip("no epoll here")
	}
	e, err := NewEngine()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = e.loop.Stop() }()
	users := []User{{"a", []Device{{Number: 1}}}, {"b", []Device{{Number: 1}}}, {"c", []Device{{Number: 1}}}}
	targets := append(make([]endpoint.Endpoint, 3), endpoint.Own("127.0.0.1:3", false))
	if err := e.prepare(Setup{Targets: targets, Payload: 16, Users: users}); err != nil {
		t.Fatal(err)
	}
	now, second := e.now(), int64(time.Second)
	for i := range e.conns {
		e.conns[i].state, e.conns[i].want, e.conns[i].heardAt = greeting, true, now
		e.conns[i].deadline = now + int64(greetLimit)
	}
	for i := range 2 { // the third is never welcomed
		e.dispatch(i, &wire.Frame{Kind: wire.Welcome, HeartbeatSeconds: 5}, now)
		e.dispatch(i, &wire.Frame{Kind: wire.Drained}, now)
	}

	alternates := [][]byte{[]byte("ws://127.0.0.1:9/v1/ws"), []byte("ws://127.0.0.1:3/v1/ws")} // the first is no target
	e.dispatch(0, &wire.Frame{Kind: wire.GoAway, RetryAfterMs: 7000, Alternates: alternates}, now)
	e.lose(0, closeError{code: 1012})
	if !slices.Equal(e.later, []timer{{now + 7*second, 0}}) || e.lost != 0 || e.conns[0].target != 3 {
		t.Errorf("after goAway: %v, %d lost, address %d", e.later, e.lost, e.conns[0].target)
	}
	for _, c := range []struct {
		at            int64
		lost, retries int
	}{{9, 0, 0}, {11, 1, 0}, {16, 1, 1}} {
		if e.sweep(now + c.at*second); e.lost != c.lost || e.retries != c.retries {
			t.Errorf("after %d s: %d connections lost and %d attempts failed", c.at, e.lost, e.retries)
		}
	}
}

// However often a device fails, it waits between a quarter of a second and 30 s.
func TestBackoff(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	var failures uint8
	for try := range 1000 {
		most := min(backoffFirst<<min(try, 10), backoffMost)
		if wait := time.Duration(backoff(rng, &failures)); wait < most/2 || wait > most {
			t.Fatalf("try %d waits %v", try, wait)
		}
	}
}

// Phones with a notification visit first, each once, and then others that are not connected.
func TestWhoVisits(t *testing.T) {
	e := &Engine{}
	users := slices.Repeat([]User{{Devices: []Device{{Number: 1}}}}, 5)
	if err := e.prepare(Setup{Payload: 16, Users: users, Offline: Span{From: 1, To: 5}}); err != nil {
		t.Fatal(err)
	}
	if err := e.begin(Drive{Visits: 100}); err != nil {
		t.Fatal(err)
	}
	for _, user := range []int{4, 0, 2, 4, 99} {
		e.onPush(user)
	}
	e.startVisits(e.driven + int64(time.Second))
	if len(e.queue) != 4 || e.queue[0] != 4 || e.queue[1] != 2 || slices.Contains(e.queue, 0) {
		t.Errorf("the visitors are %v", e.queue)
	}
}

// Invalid orders change nothing.
func TestWrongOrders(t *testing.T) {
	if !poll.Supported {
		t.Skip("no epoll here")
	}
	w, err := StartLocal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	two := []User{{"a", []Device{{Number: 1, Token: "a"}}}, {"b", []Device{{Number: 1, Token: "b"}}}}
	for name, o := range map[string]Order{
		"no senders":       {Drive: &Drive{Window: 1}},
		"a short payload":  {Setup: &Setup{Payload: 15, Users: two}},
		"a flow to itself": {Setup: &Setup{Payload: 16, Users: two, Flows: []Flow{{User: 0, To: 0}}}},
	} {
		if _, err := w.Do(t.Context(), o); err == nil {
			t.Errorf("%s: taken", name)
		}
	}
	if _, err := w.Do(t.Context(), Order{Stop: true}); err != nil {
		t.Error(err)
	}
	if _, err := w.Do(t.Context(), Order{Status: true}); err == nil {
		t.Error("a stopped engine responds")
	}
}

// A due send does not wait for a grain, and the loop never sleeps past a distant one.
func TestGrains(t *testing.T) {
	for until, want := range map[time.Duration]time.Duration{-1: 0, 0: 0, 1: grain, grain - 1: grain, grain + 1: grain + 1, time.Second: time.Second} {
		if got := inGrains(until); got != want {
			t.Errorf("%v before a send it sleeps for %v, want %v", until, got, want)
		}
	}
}

// A node that has stalled closes connections whose hello it has not read. Their tokens are still good.
func TestLateHelloIsRetried(t *testing.T) {
	e := &Engine{start: time.Now()}
	if err := e.prepare(Setup{Payload: 16, Targets: []endpoint.Endpoint{{}}, Users: []User{{"a", []Device{{Refresh: "r"}}}}}); err != nil {
		t.Fatal(err)
	}
	e.wish(0)
	e.lose(0, closeError{codeTokenRefused, "no hello in time; the first frame must be hello"})
	if e.conns[0].tokenState != tokenWorks || e.retries != 1 {
		t.Errorf("the token's state is %d, after %d retries", e.conns[0].tokenState, e.retries)
	}
}

// Payload sizes must reach both ends of their range, and a receiver must notice a message of the wrong size.
func TestPayloadsCoverTheirRange(t *testing.T) {
	e := &Engine{setup: Setup{Payload: 16}, filler: make([]byte, 19)}
	sizes := map[int]int{}
	for number := range uint64(400) {
		payload := e.payload(3, number)
		if sizes[len(payload)]++; !e.intact(3, number, payload) || e.intact(3, number, payload[:len(payload)-1]) {
			t.Fatalf("message %d of %d bytes", number, len(payload))
		}
	}
	if len(sizes) != 4 || sizes[16] < 70 || sizes[19] < 70 {
		t.Errorf("got %v", sizes)
	}
}
