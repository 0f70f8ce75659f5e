//go:build linux

package messaging

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A poll that waits is answered as soon as something has committed.
func TestPollIsWokenAtOnce(t *testing.T) {
	s := harness.StartServer(t)
	tokens := s.People(1, "alice", "bob")
	alice, bob := s.Client(tokens["alice/1"]), s.Client(tokens["bob/1"])
	after, slowest := uint64(0), time.Duration(0)
	for i := range 20 {
		came := make(chan time.Time, 1)
		go func() {
			p, err := bob.Poll(t.Context(), after, "30s")
			if err != nil || len(p.Messages) != 1 || !p.End {
				t.Errorf("poll: %+v, %v", p, err)
			}
			after = p.Next
			came <- time.Now()
		}()
		harness.Eventually(t, "the poll is parked", func() error { return s.Metric("rookery_api_polls_parked", 1) })
		alice.Send(t, "bob", fmt.Sprint(i))
		sent := time.Now()
		slowest = max(slowest, (<-came).Sub(sent))
		if err := bob.Ack(t.Context(), after); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("at the latest %v after the sender had its answer", slowest)
	if slowest > time.Second {
		t.Error("the poll was not woken promptly")
	}
}

// residentMemory returns the server's resident memory, in bytes.
func residentMemory(s *harness.Server) int {
	s.T.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", s.Process.Process.Pid))
	if err != nil {
		s.T.Fatal(err)
	}
	pages, err := strconv.Atoi(strings.Fields(string(text))[1])
	if err != nil {
		s.T.Fatal(err)
	}
	return pages * os.Getpagesize()
}

// With a thousand waiting polls, or hundreds of streams, the memory for each is bounded and other
// requests are still served. All are released when the clients disconnect abruptly.
func TestThousandWait(t *testing.T) {
	for kind, gauge := range map[string]string{"poll": "rookery_api_polls_parked", "stream": "rookery_events_streams"} {
		t.Run(kind, func(t *testing.T) {
			const users, polls = 500, 2
			s := harness.StartServer(t)
			var names []string
			for i := range users {
				names = append(names, fmt.Sprintf("user%d", i))
			}
			tokens := s.People(1, names...)
			before, heap := residentMemory(s), s.LiveHeap()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var waiting sync.WaitGroup
			transport := &http.Transport{MaxIdleConnsPerHost: -1}
			n := 0
			for _, token := range tokens {
				c := &harness.REST{Base: "http://" + s.Address, Token: token, HTTP: &http.Client{Transport: transport}}
				if kind == "stream" {
					n++
					waiting.Go(func() { _ = c.Events(ctx, "", func(harness.Event) error { return nil }) })
					continue
				}
				for range polls {
					n++
					waiting.Go(func() { _, _ = c.Poll(ctx, 0, "60s") })
				}
			}
			harness.Eventually(t, "they wait", func() error { return s.Metric(gauge, float64(n)) })
			each := (residentMemory(s) - before) / n
			t.Logf("%d of kind %s: %d bytes resident each, %d of them on the heap", n, kind, each, (s.LiveHeap()-heap)/n)
			if each > 64<<10 {
				t.Errorf("a %s costs %d bytes", kind, each)
			}
			s.Client(tokens["user2/1"]).Send(t, "user3", "hello")
			cancel()
			waiting.Wait()
			harness.Eventually(t, "they are gone", func() error { return s.Metric(gauge, 0) })
		})
	}
}

// Unlinking a device ends its polls and streams.
func TestUnlinkEndsPollsAndStreams(t *testing.T) {
	s := harness.StartServer(t)
	tokens := s.People(2, "alice", "bob")
	parked := func(token string) chan error {
		out := make(chan error, 1)
		go func() {
			_, err := s.Client(token).Poll(t.Context(), 0, "30s")
			out <- err
		}()
		harness.Eventually(t, "the poll is parked", func() error { return s.Metric("rookery_api_polls_parked", 1) })
		return out
	}
	alice, bob := s.Client(tokens["alice/1"]), s.Client(tokens["bob/2"])
	// A blocked sender's message does not arrive, and neither side is told.
	if err := bob.Ack(t.Context(), 1); harness.ProblemCode(err) != "" { // acks the device event
		t.Fatal(err)
	}
	unlinked := parked(tokens["bob/2"])
	if err := bob.Call(t.Context(), "PUT", "/v1/users/bob/blocks/alice", "", nil); err != nil {
		t.Fatal(err)
	}
	alice.Send(t, "bob", "unheard")
	st := s.Stream(tokens["bob/1"], "")
	st.Next("welcome")
	st.Next("deviceEvent")
	st.Next("drained")
	start := time.Now()
	select {
	case err := <-unlinked:
		t.Fatalf("a blocked message ended a poll: %v", err)
	default:
	}
	if err := s.Client(tokens["bob/1"]).Call(t.Context(), "DELETE", "/v1/devices/2", "", nil); err != nil {
		t.Fatal(err)
	}
	if err := <-unlinked; harness.ProblemCode(err) != "unauthenticated" || time.Since(start) > 5*time.Second {
		t.Errorf("unlinked, after %v: %v", time.Since(start), err)
	}
	st.Next("deviceEvent")
	if err := s.Client(tokens["bob/1"]).Call(t.Context(), "DELETE", "/v1/devices/1", "", nil); err != nil {
		t.Fatal(err)
	}
	st.Closed(4103)
	if err := bob.Events(t.Context(), "", func(harness.Event) error { return nil }); harness.ProblemCode(err) != "unauthenticated" {
		t.Errorf("a stream of an unlinked device: %v", err)
	}
}

// Deleting an account ends its polls and streams.
func TestAccountDeletionEndsPollsAndStreams(t *testing.T) {
	s := harness.StartServer(t)
	base := "http://" + s.Address
	post := func(path string, body any) (out struct{ Token string }) {
		t.Helper()
		r, err := http.Post(base+path, "application/json", bytes.NewBufferString(harness.JSON(body)))
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		if err := json.NewDecoder(r.Body).Decode(&out); err != nil || r.StatusCode != http.StatusCreated {
			t.Fatalf("%s: %s, %v", path, r.Status, err)
		}
		return out
	}
	post("/v1/users", map[string]any{"user": "carol", "name": "Carol", "password": harness.Password})
	token := post("/v1/devices", map[string]any{"user": "carol", "password": harness.Password, "deviceName": "x"}).Token
	c := s.Client(token)
	polled := make(chan error, 1)
	go func() {
		_, err := c.Poll(t.Context(), 0, "30s")
		polled <- err
	}()
	st := s.Stream(token, "").Begun()
	harness.Eventually(t, "the poll is parked", func() error { return s.Metric("rookery_api_polls_parked", 1) })
	// A changed password ends neither.
	if err := c.Call(t.Context(), "PUT", "/v1/users/carol/password", harness.JSON(map[string]any{"old": harness.Password, "new": harness.Password + "!"}), nil); err != nil {
		t.Fatal(err)
	}
	if err := c.Call(t.Context(), "DELETE", "/v1/users/carol", harness.JSON(map[string]any{"password": harness.Password + "!"}), nil); err != nil {
		t.Fatal(err)
	}
	st.Closed(4103)
	if err := <-polled; harness.ProblemCode(err) != "unauthenticated" {
		t.Errorf("the poll: %v", err)
	}
}

// A drain ends polls and streams at once, and tells the clients why.
func TestDrainEndsPollsAndStreams(t *testing.T) {
	s := harness.StartServer(t)
	tokens := s.People(1, "alice", "bob")
	polled := make(chan error, 1)
	go func() {
		_, err := s.Client(tokens["alice/1"]).Poll(t.Context(), 0, "30s")
		polled <- err
	}()
	st := s.Stream(tokens["bob/1"], "").Begun()
	harness.Eventually(t, "the poll is parked", func() error { return s.Metric("rookery_api_polls_parked", 1) })
	start := time.Now()
	s.Stop()
	took := time.Since(start)
	if err := <-polled; harness.ProblemCode(err) != "unavailable" {
		t.Errorf("the poll: %v", err)
	}
	if e := st.Next("goAway"); e.Retry == "" {
		t.Errorf("%+v", e)
	}
	st.Closed(1012)
	t.Logf("ended after %v", took)
	if took > 5*time.Second {
		t.Error("the drain waited for the poll and the stream")
	}
}

// The request read timeout does not cut short a poll or a stream, with or without TLS. Pipelining
// and HTTP/1.0 clients are served too.
func TestPollsAndStreamsOutlastReadTimeout(t *testing.T) {
	cert, key := harness.SelfSigned(t)
	for name, flags := range map[string][]string{"plain": nil, "TLS": {"--tls-cert", cert, "--tls-key", key}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := harness.NewServer(t, flags...)
			dial := s.Dialer(len(flags) > 0)
			s.Start()
			harness.Eventually(t, "the server is ready", s.Ready)
			tokens := s.People(1, "alice", "bob")
			speak := func(request string) *bufio.Reader {
				c, err := dial()
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { c.Close() })
				if _, err := io.WriteString(c, request); err != nil {
					t.Fatal(err)
				}
				return bufio.NewReader(c)
			}
			auth := func(user string) string {
				return "Host: x\r\nAuthorization: Bearer " + tokens[user+"/1"] + "\r\n"
			}
			// Pipelined: the poll, and what follows on the same connection.
			poll := speak("GET /v1/messages?wait=34s HTTP/1.1\r\n" + auth("alice") + "\r\nGET /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
			old := speak("GET /v1/events?heartbeat=10s HTTP/1.0\r\n" + auth("bob") + "\r\n")
			start := time.Now()
			for _, want := range []string{`{"messages":[],"next":"0","end":true}`, `"status"`} {
				res, err := http.ReadResponse(poll, nil)
				if err != nil {
					t.Fatalf("after %v: %v", time.Since(start), err)
				}
				text, err := io.ReadAll(res.Body)
				if err != nil || res.StatusCode != 200 || !strings.Contains(string(text), want) {
					t.Errorf("after %v: %s %s %v", time.Since(start), res.Status, text, err)
				}
				if took := time.Since(start); took < 33*time.Second {
					t.Errorf("the poll ended after %v", took)
				}
			}
			res, err := http.ReadResponse(old, nil)
			if err != nil || res.StatusCode != 200 || len(res.TransferEncoding) > 0 {
				t.Fatalf("%+v, %v", res, err)
			}
			got := make([]byte, 0, 4096)
			for want := ":\n\n:\n\n:\n\n"; !strings.HasSuffix(string(got), want); {
				part := make([]byte, 512)
				n, err := res.Body.Read(part)
				if err != nil {
					t.Fatalf("%v after %q", err, got)
				}
				got = append(got, part[:n]...)
			}
		})
	}
}
