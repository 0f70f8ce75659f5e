//go:build linux

package messaging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// A client that resumes from its last complete event misses nothing and sees nothing twice,
// wherever its connection is cut and whenever the server is killed.
func TestStreamAcrossCutsAndCrashes(t *testing.T) {
	seed := seedtest.Seed(t)
	rng := rand.New(rand.NewPCG(seed, 0))
	s := harness.StartServer(t)
	tokens := s.People(1, "alice", "bob")
	const rounds, each = 24, 20
	var want, got []string
	last, cuts := "", 0
	for round := range rounds {
		alice := s.Client(tokens["alice/1"])
		for i := range each {
			text := fmt.Sprintf("%d.%d %s", round, i, strings.Repeat("z", rng.IntN(200)))
			alice.Send(t, "bob", text)
			want = append(want, text)
		}
		if round%4 == 3 {
			s.Kill()
			s.Restart()
		}
		for round == rounds-1 && len(got) < len(want) || round < rounds-1 && rng.IntN(3) > 0 {
			size := int64(700 + rng.IntN(4000))
			if round == rounds-1 {
				size = 1 << 20
			}
			texts, id := cutAfter(s, t, tokens["bob/1"], last, size, len(want)-len(got))
			got, last = append(got, texts...), id
			cuts++
			if round < rounds-1 && rng.IntN(4) == 0 && last != "" {
				seq, _ := strconv.ParseUint(last, 10, 64)
				if err := s.Client(tokens["bob/1"]).Ack(t.Context(), seq); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("sent %d, received %d, or out of order", len(want), len(got))
	}
	t.Logf("%d messages over %d streams, cut, and %d kills", len(want), cuts, rounds/4)
}

// cutAfter reads a stream until it has read size bytes, even in the middle of an event, or received
// most messages. It then closes the connection, and returns the texts of the complete events and
// the last id.
func cutAfter(s *harness.Server, t *testing.T, token, last string, size int64, most int) (texts []string, id string) {
	t.Helper()
	id = last
	c := s.Client(token)
	var headers []string
	if last != "" {
		headers = []string{"Last-Event-ID: " + last}
	}
	response, err := c.Request(t.Context(), "GET", "/v1/events", "", headers...)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body)
		t.Fatalf("%s %s", response.Status, text)
	}
	enough := errors.New("enough")
	err = harness.ReadEvents(io.LimitReader(response.Body, size), func(e harness.Event) error {
		f, err := e.Frame()
		if err != nil {
			return err
		}
		if e.ID != "" {
			id = e.ID
		}
		if f.Deliver != nil {
			texts = append(texts, string(f.Deliver.Payload))
		}
		if len(texts) == most || f.Drained != nil {
			return enough
		}
		return nil
	})
	if !errors.Is(err, enough) && !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return texts, id
}

// A client that stops reading costs the server bounded memory and is disconnected. The mailbox
// keeps everything, and a slow reader receives all of it.
func TestStreamOfASlowReader(t *testing.T) {
	s := harness.StartServer(t, "--rate-sends", "100000/100000", "--rate-requests", "100000/100000")
	senders := []string{"s1", "s2", "s3", "s4"}
	tokens := s.People(1, append(senders, "bob")...)
	const each, size = 4990, 1000 // close to 20,000 entries, the most of a mailbox
	var running sync.WaitGroup
	for _, sender := range senders {
		running.Go(func() { pipelineRequests(s, t, tokens[sender+"/1"], "bob", each, size) })
	}
	running.Wait()
	before := s.LiveHeap()
	request := "GET /v1/events HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer " + tokens["bob/1"] + "\r\n\r\n"
	stuck, err := net.Dial("tcp", s.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer stuck.Close()
	if err := stuck.(*net.TCPConn).SetReadBuffer(16 << 10); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(stuck, request); err != nil {
		t.Fatal(err)
	}
	harness.Eventually(t, "the stream is open", func() error { return s.Metric("rookery_events_streams", 1) })
	// The last sample counts. The first ones include the garbage of filling the socket's buffers.
	held := 0
	harness.Eventually(t, "the stream is cut", func() error {
		growth := s.LiveHeap() - before
		err := s.Metric("rookery_events_streams", 0)
		if stillOpen := err != nil; stillOpen {
			held = growth
		}
		return err
	})
	t.Logf("a client that does not read: the heap has grown by %d bytes before the cut", held)
	if held > 12<<20 { // 20,000 entries of an actor's index, a page or two, what waits for the stream
		t.Errorf("the heap grew beyond the bound")
	}
	// That stream was cut off in the middle. Now a slow reader reads the mailbox, and resumes
	// whenever it is disconnected too.
	seen, last := 0, ""
	harness.Eventually(t, "everything came", func() error {
		c := s.Client(tokens["bob/1"])
		err := c.Events(t.Context(), last, func(e harness.Event) error {
			if e.Name == "close" {
				return errors.New(e.Data)
			}
			if e.ID != "" {
				last = e.ID
			}
			if e.Name == "deliver" {
				seen++
			}
			if seen%1000 == 999 {
				<-time.After(20 * time.Millisecond)
			}
			if e.Name == "drained" {
				return context.Canceled
			}
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			return err
		}
		return nil
	})
	if seen != each*len(senders) || last != strconv.Itoa(seen) {
		t.Errorf("%d messages came, the last event is %s; %d were sent", seen, last, each*len(senders))
	}
}

// pipelineRequests sends count messages by WebSocket, with at most 32 messages awaiting a response at any time.
func pipelineRequests(s *harness.Server, t *testing.T, token, to string, count, size int) {
	conn, _, err := websocket.Dial(t.Context(), s.WS(), nil)
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.CloseNow()
	conn.SetReadLimit(4 << 20)
	write := func(text string) bool {
		err := conn.Write(t.Context(), websocket.MessageText, []byte(text))
		if err != nil {
			t.Error(err)
		}
		return err == nil
	}
	if !write(harness.HelloText(token, 0)) {
		return
	}
	open, sent := 0, 0
	for sent < count {
		var lines []string
		for open+len(lines) < 32 && sent+open+len(lines) < count {
			lines = append(lines, harness.SendText(1, harness.NewID(), to, strings.Repeat("m", size)))
		}
		if open += len(lines); len(lines) > 0 && !write(strings.Join(lines, "\n")) {
			return
		}
		_, data, err := conn.Read(t.Context())
		if err != nil {
			t.Error(err)
			return
		}
		frames, err := harness.ParseFrames(string(data))
		if err != nil {
			t.Error(err)
			return
		}
		for _, f := range frames {
			switch {
			case f.Sent != nil:
				open--
				sent++
			case f.Error != nil:
				t.Errorf("%+v", f.Error)
				return
			}
		}
	}
}

// A device has one session, whatever the transport. A displaced stream gets an event id that a
// browser sends back on reconnect, and that reconnect is turned down.
func TestOneStreamOfADevice(t *testing.T) {
	s := harness.StartServer(t)
	tokens := s.People(1, "alice", "bob")
	token := tokens["bob/1"]
	first := s.Stream(token, "").Begun()
	second := s.Stream(token, "").Begun()
	if e := first.Closed(4102); e.ID != "displaced" {
		t.Errorf("the last event is %+v", e)
	}
	c := s.Client(token)
	response, err := c.Request(t.Context(), "GET", "/v1/events", "", "Last-Event-ID: displaced")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusNoContent {
		t.Errorf("a browser that comes back: %s", response.Status)
	}
	s.Client(tokens["alice/1"]).Send(t, "bob", "one")
	if got := second.Text(); got != "one" {
		t.Errorf("got %q", got)
	}

	// A WebSocket takes the stream's place, and a stream a WebSocket's.
	conn, _, err := websocket.Dial(t.Context(), s.WS(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	if err := conn.Write(t.Context(), websocket.MessageText, []byte(harness.HelloText(token, 0))); err != nil {
		t.Fatal(err)
	}
	second.Closed(4102)
	third := s.Stream(token, "1").Begun()
	for err == nil {
		_, _, err = conn.Read(t.Context())
	}
	if websocket.CloseStatus(err) != 4102 {
		t.Errorf("the WebSocket: %v", err)
	}
	third.Stop()
}

// REST acks apply to the stream: the sender gets a receipt, and a later stream starts after the
// ack. If Last-Event-ID is beyond the ack, the stream resumes there, but that acks nothing.
func TestStreamAndAcks(t *testing.T) {
	s := harness.StartServer(t)
	tokens := s.People(1, "alice", "bob")
	alice, bob := s.Client(tokens["alice/1"]), s.Client(tokens["bob/1"])
	st := s.Stream(tokens["bob/1"], "").Begun()
	for i := range 5 {
		alice.Send(t, "bob", fmt.Sprint(i))
		if got := st.Text(); got != fmt.Sprint(i) {
			t.Fatalf("got %q", got)
		}
	}
	if err := bob.Ack(t.Context(), 2); err != nil {
		t.Fatal(err)
	}
	receipt := func(after uint64, want uint64) uint64 {
		t.Helper()
		p, err := alice.Poll(t.Context(), after, "10s")
		frames, bad := p.Frames()
		if err != nil || bad != nil || len(frames) != 1 || frames[0].Receipt == nil || frames[0].Receipt.DeliveredUpTo != want {
			t.Fatalf("%+v, %v, %v; want delivered up to %d", p, err, bad, want)
		}
		return p.Next
	}
	next := receipt(0, 2)
	alice.Send(t, "bob", "5") // the stream goes on
	if got := st.Text(); got != "5" {
		t.Errorf("got %q", got)
	}
	st.Stop()
	for after, from := range map[string]int{"": 2, "1": 2, "2": 2, "4": 4} {
		st := s.Stream(tokens["bob/1"], after)
		st.Next("welcome")
		for i := from; i < 6; i++ {
			if got := st.Text(); got != fmt.Sprint(i) {
				t.Errorf("after %q: got %q, want %d", after, got, i)
			}
		}
		if e := st.Next("drained"); e.ID != "6" {
			t.Errorf("%+v", e)
		}
		st.Stop()
	}
	p, err := alice.Poll(t.Context(), next, "200ms")
	if err != nil || len(p.Messages) > 0 {
		t.Errorf("Last-Event-ID was treated as an ack: %+v, %v", p, err)
	}
	if err := bob.Ack(t.Context(), 6); err != nil {
		t.Fatal(err)
	}
	receipt(next, 6)
	for after, detail := range map[string]string{"7": "Last-Event-ID: it is beyond", "six": "Last-Event-ID: must be"} {
		var p harness.Problem
		if err := bob.Events(t.Context(), after, func(harness.Event) error { return nil }); !errors.As(err, &p) || p.Status != 400 || !strings.HasPrefix(p.Detail, detail) {
			t.Errorf("after %s: %v", after, err)
		}
	}
	if _, err := bob.Poll(t.Context(), 7, "10s"); harness.ProblemCode(err) != "invalid_argument" {
		t.Errorf("a poll from the future: %v", err)
	}
}
