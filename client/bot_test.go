package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// notes collects what a bot has handled or logged.
type notes struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (n *notes) Write(b []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.text.Write(b)
}

func (n *notes) logger() *slog.Logger { return slog.New(slog.NewTextHandler(n, nil)) }

// settled returns the text once no goroutine can go on, and all short timers have fired.
func (n *notes) settled() string {
	<-time.After(2 * time.Second)
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.text.String()
}

func messageFrom(user string, seq uint64, text string) *clientpb.ServerFrame {
	f := deliverFrame(seq, text)
	f.GetDeliver().From.User, f.GetDeliver().Conversation = user, With(user).proto()
	return f
}

// startBot runs a bot until stop is called, which returns the result of Run.
func startBot(t *testing.T, c *Client, handle Handler, options ...RunOption) (stop func() error) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Run(ctx, handle, options...) }()
	return func() error {
		cancel()
		return <-ended
	}
}

// written returns the frames that the client has sent so far.
func (c *fakeConn) written() (frames []*clientpb.ClientFrame) {
	for synctest.Wait(); len(c.rest)+len(c.toServer) > 0; {
		frames = append(frames, c.receive())
	}
	return frames
}

func (c *fakeConn) lastAck() (seq uint64) {
	for _, f := range c.written() {
		seq = max(seq, f.GetAck().GetSeq())
	}
	return seq
}

// A slow conversation holds up its own messages and the acks. What finished behind it does not come again.
func TestBotAcksOnlyWhatWasHandled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, store, seen := newFakeServer(t), linked(t), &notes{}
		mailbox := []*clientpb.ServerFrame{
			messageFrom("alice", 1, "own"), messageFrom("bob", 2, "slow"), messageFrom("bob", 3, "later"), messageFrom("carol", 4, "quick"),
		}
		c := connectTo(t, s, Config{Store: store})
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
			if m.Text() == "slow" {
				<-ctx.Done()
				return ctx.Err()
			}
			fmt.Fprintln(seen, m.Text())
			return nil
		})
		conn := s.greet()
		conn.send(mailbox...)
		if got, acked := seen.settled(), conn.lastAck(); got != "quick\n" || acked != 1 {
			t.Errorf("handled %q, and acked %d", got, acked)
		}
		if err := errors.Join(stop(), c.Close()); err != nil {
			t.Fatal(err)
		}
		isDone := func(r Record) bool { return r.Key == "done/4" && len(r.Value) == 0 } // the stored format
		if records, _ := store.Load(t.Context()); !slices.ContainsFunc(records, isDone) {
			t.Errorf("the store has %q", records)
		}

		c = connectTo(t, s, Config{Store: store})
		defer c.Close()
		stop = startBot(t, c, func(_ context.Context, m *Incoming) error { _, err := fmt.Fprintln(seen, m.Text()); return err })
		conn = s.greet()
		conn.send(mailbox[1:]...)
		if got, acked := seen.settled(), conn.lastAck(); got != "quick\nslow\nlater\n" || acked != 4 {
			t.Errorf("after a restart, handled %q, and acked %d", got, acked)
		}
		if records, _ := store.Load(t.Context()); slices.ContainsFunc(records, isDone) {
			t.Error("the record of a finished entry outlives its ack")
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

// A bot is bounded in its handlers, and in how far it runs ahead. It leaves the rest to the next receiver.
func TestBotBounds(t *testing.T) {
	for name, test := range map[string]struct{ stuck, want int }{"handlers": {300, 16}, "ahead": {1, 256}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, seen := newFakeServer(t), &notes{}
				c := connectTo(t, s, Config{})
				defer c.Close()
				stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
					if fmt.Fprint(seen, "."); int(m.Seq) <= test.stuck {
						<-ctx.Done()
					}
					return ctx.Err()
				})
				conn := s.greet()
				for seq := uint64(1); seq <= 300; seq++ {
					conn.send(messageFrom(fmt.Sprint("user", seq), seq, "hello"))
				}
				if got := len(seen.settled()); got != test.want {
					t.Errorf("%d handlers have begun, want %d", got, test.want)
				}
				if err := stop(); err != nil {
					t.Error(err)
				}
				if m := nextOf[*Message](t, c); m.Seq != 1 {
					t.Errorf("after Run, Next begins with message %d", m.Seq)
				}
			})
		})
	}
}

// A failing handler is logged and retried, and its reply is not sent again. A bot ends with an error when another
// connection of the same device replaces its connection.
func TestBotSurvivesItsHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, log := newFakeServer(t), &notes{}
		c := connectTo(t, s, Config{Logger: log.logger(), HTTPClient: &http.Client{Transport: answeringREST()}})
		defer c.Close()
		ended := make(chan error)
		go func() {
			ended <- c.Run(t.Context(), func(ctx context.Context, m *Incoming) error {
				_, err := m.ReplyStream(ctx, func(yield func(string, error) bool) { _ = yield("an", nil) && yield("swer", nil) })
				panic(fmt.Sprint("on purpose ", err))
			})
		}()
		conn := s.greet()
		synctest.Wait()
		conn.send(deliverFrame(1, "secret"))
		const id = "a1bf45a1-6b8b-8310-b60f-80b5fb6868bf" // the other SDKs derive the same
		drafts := 0
		for sends := 0; sends == 0; {
			f := conn.receive()
			if f.GetTyping().GetId() == id {
				drafts++
			}
			if send := f.GetSend(); send != nil {
				if sends++; send.GetId() != id || string(send.GetPayload()) != "answer" {
					t.Errorf("the reply is %v", send)
				}
				conn.send(sentFrame(send.GetId()))
			}
		}
		if got := log.settled(); strings.Count(got, "on purpose <nil>") < 2 || !strings.Contains(got, "will be retried") {
			t.Errorf("the log has %s", got)
		}
		conn.written()
		<-time.After(5 * time.Second)
		isRepeat := func(f *clientpb.ClientFrame) bool { return f.GetSend() != nil || f.GetTyping() != nil }
		if got := log.settled(); strings.Count(got, "on purpose <nil>") < 5 || slices.ContainsFunc(conn.written(), isRepeat) || drafts == 0 {
			t.Errorf("after %d drafts, a later attempt has replied again, or the log has %s", drafts, got)
		}
		conn.closeBy(4102, "displaced")
		if err := <-ended; !errors.Is(err, ErrDisplaced) {
			t.Error(err)
		}
	})
}

// A handler may queue more than the limit. Its next message then waits until the queue has shrunk.
func TestAnsweringHandlerIsSlowedDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, seen := newFakeServer(t), &notes{}
		c := connectTo(t, s, Config{QueueLimit: 2})
		defer c.Close()
		go func() {
			_ = c.Receive(t.Context(), func(ctx context.Context, e Event) error {
				for i := 0; i < 5; i++ {
					if m, ok := e.(*Message); ok {
						if _, err := c.Queue(ctx, Text("bob", "answer")); err != nil {
							t.Error(err)
						}
						fmt.Fprint(seen, m.Seq)
					}
				}
				return nil
			})
		}()
		conn := s.greet()
		conn.send(deliverFrame(1, "one"), deliverFrame(2, "two"))
		if got := seen.settled(); got != "11111" {
			t.Errorf("with a full queue, handled %s", got)
		}
		for _, f := range conn.written() {
			if f.GetSend() != nil {
				conn.send(sentFrame(f.GetSend().GetId()))
			}
		}
		if got := seen.settled(); got != "1111122222" {
			t.Errorf("with an empty queue, handled %s", got)
		}
	})
}

// A bot waits for its server, says why, and registers. A wrong password ends it.
func TestOpenOrRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, down, registered := &notes{}, 3, false
		server := fakeREST{
			"POST /v1/users": func(string) (int, string) {
				if registered {
					return http.StatusConflict, `{"code":"already_exists"}`
				}
				registered = true
				return http.StatusCreated, `{}`
			},
			"POST /v1/devices": func(body string) (int, string) {
				if down--; down >= 0 {
					return http.StatusBadGateway, "<html>"
				}
				if !registered || !strings.Contains(body, "correct horse") {
					return http.StatusUnauthorized, `{"code":"unauthenticated"}`
				}
				return http.StatusCreated, `{"user":"alice","device":1,"token":"t"}`
			},
		}
		cfg := Config{URL: "http://127.0.0.1:1", User: "alice", Password: "correct horse", HTTPClient: &http.Client{Transport: server}, Logger: log.logger()}
		c, err := OpenOrRegister(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if got := log.settled(); strings.Count(got, "Bad Gateway") != 1 || !strings.Contains(got, `WARN msg="not connected"`) {
			t.Errorf("the log has %s", got)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Send(ctx, Text("bob", "hello")); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "connection refused") {
			t.Errorf("a send without a connection: %v", err)
		}
		cfg.Password = "wrong"
		if _, err := OpenOrRegister(t.Context(), cfg); !errors.Is(err, ErrUnauthenticated) {
			t.Errorf("with a wrong password: %v", err)
		}
	})
}

// A bot that is told to stop must not stop again at its next start.
func TestBotClosedByItsHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, store := newFakeServer(t), linked(t)
		c := connectTo(t, s, Config{Store: store})
		s.greet().send(deliverFrame(1, "quit"), deliverFrame(2, "later"))
		if err := c.Run(t.Context(), func(_ context.Context, m *Incoming) error { return m.Client.Close() }); err != nil {
			t.Error(err)
		}
		if _, err := c.Queue(t.Context(), Text("bob", "hello")); !errors.Is(err, ErrClosed) {
			t.Errorf("after the run: %v", err)
		}

		c = connectTo(t, s, Config{Store: store})
		defer c.Close()
		if acked := s.greet().hello.GetAcked(); acked != 1 {
			t.Errorf("the cursor is %d", acked)
		}
	})
}

// A handler that ignores its context does not keep Run from returning.
func TestBotLeavesAHungHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, log := newFakeServer(t), &notes{}
		c := connectTo(t, s, Config{Logger: log.logger()})
		defer c.Close()
		hung, release := context.WithTimeout(t.Context(), 5*time.Minute)
		defer release()
		stop := startBot(t, c, func(context.Context, *Incoming) error { <-hung.Done(); return nil })
		s.greet().send(messageFrom("carol", 1, "hang"))
		log.settled()

		start := time.Now()
		if err := stop(); err != nil || time.Since(start) > 3*time.Second {
			t.Errorf("Run returned %v after %v", err, time.Since(start))
		}
		if got := log.settled(); !strings.Contains(got, "still running") {
			t.Errorf("the log has %s", got)
		}
	})
}

// The bridge passes on only the first *Error, so that one must have both reasons.
func TestRefusedRegistration(t *testing.T) {
	server := fakeREST{
		"POST /v1/users": func(string) (int, string) {
			return http.StatusForbidden, `{"code":"permission_denied","detail":"registration is closed"}`
		},
		"POST /v1/devices": func(string) (int, string) {
			return http.StatusUnauthorized, `{"code":"unauthenticated","detail":"not right"}`
		},
	}
	_, err := OpenOrRegister(t.Context(), Config{URL: "http://127.0.0.1:1", User: "alice", Password: "correct horse", HTTPClient: &http.Client{Transport: server}})
	const want = "the login was refused (not right), and so was the registration: registration is closed"
	if said, ok := errors.AsType[*Error](err); !ok || said.Code != ErrPermissionDenied || said.Message != want {
		t.Error(err)
	}
}

// A handler that waited for a quarantine to end would in time stop the whole bot.
func TestBotLeavesQuarantinedRepliesQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, seen := newFakeServer(t), &notes{}
		c := connectTo(t, s, Config{Store: linked(t), Logger: (&notes{}).logger()})
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
			_, err := m.Reply(ctx, m.Text())
			fmt.Fprintln(seen, m.Text(), err)
			return err
		})
		conn := s.greet()
		conn.send(messageFrom("bob", 1, "one"), messageFrom("bob", 2, "two"))
		conn.send(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Error{Error: &clientpb.Error{
			Id: conn.receive().GetSend().GetId(), Code: "unavailable", Reason: "quarantined", Retryable: new(true), RetryAfterMs: 5000,
		}}})
		if got, acked := seen.settled(), conn.lastAck(); got != "one <nil>\ntwo <nil>\n" || acked != 2 {
			t.Fatalf("handled %q, and acked %d", got, acked)
		}

		<-time.After(5 * time.Second)
		for _, want := range []string{"one", "two"} {
			if got := conn.receive(); string(got.GetSend().GetPayload()) != want {
				t.Errorf("sent %v, want %q", got, want)
			}
		}
		if err := errors.Join(stop(), c.Close()); err != nil {
			t.Error(err)
		}
	})
}

// The bot stops retrying a message only if the reply was permanently refused and the handler returns that refusal as its
// error.
func TestBotDropsAMessageWhoseReplyIsRefused(t *testing.T) {
	for name, test := range map[string]struct {
		failure   func(refusal error) error
		isDropped bool
	}{
		"the refusal":  {func(refusal error) error { return fmt.Errorf("answer: %w", refusal) }, true},
		"own failure":  {func(error) error { return errors.New("the database is down") }, false},
		"another call": {func(error) error { return &Error{Code: ErrNotFound} }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, log := newFakeServer(t), &notes{}
			c := connectTo(t, s, Config{Store: linked(t), Logger: log.logger()})
			stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
				_, err := m.Reply(ctx, "answer")
				return test.failure(err)
			})
			conn := s.greet()
			conn.send(deliverFrame(1, "question"))
			send := conn.receive().GetSend()
			if send.GetKnownDevice() != 0 {
				t.Error("the reply has a field that this server does not know")
			}
			conn.send(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Error{Error: &clientpb.Error{Id: send.GetId(), Code: "permission_denied"}}})
			if got := log.settled(); strings.Contains(got, "is dropped") != test.isDropped || strings.Contains(got, "has failed") == test.isDropped {
				t.Errorf("%s: logged %q", name, got)
			}
			if err := errors.Join(stop(), c.Close()); err != nil {
				t.Error(err)
			}
		})
	}
}

// A handler that ignores its timeout is retried, and the timed-out call can no longer reply.
func TestBotRetriesAHandlerThatExceedsItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, seen, log := newFakeServer(t), &notes{}, &notes{}
		c := connectTo(t, s, Config{Logger: log.logger()})
		defer c.Close()
		var calls atomic.Int64
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
			if calls.Add(1) == 1 {
				<-time.After(15 * time.Second)
				_, err := m.Reply(context.WithoutCancel(ctx), "late")
				fmt.Fprint(seen, errors.Is(ctx.Err(), context.DeadlineExceeded), errors.Is(err, context.DeadlineExceeded))
			} else {
				fmt.Fprint(seen, m.Text(), " ")
			}
			return nil
		}, WithTimeout(10*time.Second))
		conn := s.greet()
		conn.send(deliverFrame(1, "one"), deliverFrame(2, "two"))
		if acked, got := conn.keepUnavailable(20), seen.settled(); acked != 2 || got != "one two true true" || !strings.Contains(log.settled(), "timeout of 10s") {
			t.Errorf("acked %d, handled %q, and logged %s", acked, got, log.settled())
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		if err := c.Run(t.Context(), nil, WithTimeout(0)); !errors.Is(err, ErrInvalidArgument) {
			t.Errorf("without a timeout: %v", err)
		}
	})
}

// One user makes handlers hang in many groups, and floods those groups. That user must not occupy all handlers, or use
// up the limit of unacked events.
func TestHungHandlersHoldUpNoOtherUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, seen := newFakeServer(t), &notes{}
		c := connectTo(t, s, Config{Logger: (&notes{}).logger()})
		defer c.Close()
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
			if m.From.User == "bob" {
				<-ctx.Done()
				return ctx.Err()
			}
			fmt.Fprint(seen, ".")
			return nil
		})
		conn := s.greet()
		for seq := uint64(1); seq <= 900; seq++ {
			f := messageFrom(map[bool]string{true: "bob", false: "carol"}[seq <= 600], seq, fmt.Sprint(seq))
			if seq <= 600 {
				f.GetDeliver().Conversation = InGroup(fmt.Sprint("g_", seq%20)).proto()
			}
			conn.send(f)
		}
		if acked, got := conn.keepUnavailable(10), len(seen.settled()); acked != 900 || got != 300 {
			t.Errorf("acked %d, and handled %d", acked, got)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

// Only the server's word about the group ends the attempts, and only after a refusal.
func TestBotDropsAMessageOfAFormerGroup(t *testing.T) {
	const group = "g_aaaaaaaaaaaaaaaaaaaaaaaaaa"
	refusal := &Error{Code: ErrPermissionDenied}
	for name, test := range map[string]struct {
		failure         error
		devices, status int
		body            string
		isDropped       bool
	}{
		"closed":      {refusal, 200, 200, `{"closed":true}`, true},
		"deleted":     {&Error{Code: ErrNotFound}, 200, 404, `{"code":"not_found"}`, true},
		"removed":     {refusal, 200, 403, `{"code":"permission_denied"}`, true},
		"open":        {refusal, 200, 200, `{}`, false},
		"own failure": {errors.New("the database is down"), 200, 200, `{"closed":true}`, false},
		"proxy":       {refusal, 404, 404, `{"code":"not_found"}`, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, log := newFakeServer(t), &notes{}
			rest := fakeREST{
				"GET /v1/devices":         func(string) (int, string) { return test.devices, "{}" },
				"GET /v1/groups/" + group: func(string) (int, string) { return test.status, test.body },
			}
			c := connectTo(t, s, Config{Store: linked(t), HTTPClient: &http.Client{Transport: rest}, Logger: log.logger()})
			stop := startBot(t, c, func(context.Context, *Incoming) error { return test.failure })
			frame := messageFrom("bob", 1, "where?")
			frame.GetDeliver().Conversation = Conversation{Group: group}.proto()
			s.greet().send(frame)
			if got := log.settled(); strings.Contains(got, "is dropped") != test.isDropped || strings.Contains(got, "has failed") == test.isDropped {
				t.Errorf("%s: logged %q", name, got)
			}
			if err := errors.Join(stop(), c.Close()); err != nil {
				t.Error(err)
			}
		})
	}
}
