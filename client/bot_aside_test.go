package client

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// keepUnavailable keeps the connection alive and refuses every send. It returns the highest ack.
func (c *fakeConn) keepUnavailable(seconds int) (acked uint64) {
	for range seconds {
		<-time.After(time.Second)
		c.send(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Pong{Pong: &clientpb.Pong{}}})
		for _, f := range c.written() {
			acked = max(acked, f.GetAck().GetSeq())
			if id := f.GetSend().GetId(); id != "" {
				c.send(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Error{Error: &clientpb.Error{Id: id, Code: "unavailable", Retryable: new(true)}}})
			}
		}
	}
	return acked
}

// outageBot is a bot whose handler fails for the texts that begin with "bad", and for all while it is down.
type outageBot struct {
	t         *testing.T
	client    *Client
	conn      *fakeConn
	stop      func()
	seen, log notes
	isDown    atomic.Bool
	attempts  atomic.Int64
}

func startOutageBot(t *testing.T, store Store, rest fakeREST) *outageBot {
	return startOutageBotAt(newFakeServer(t), store, rest)
}

func startOutageBotAt(s *fakeServer, store Store, rest fakeREST) *outageBot {
	t, b := s.t, &outageBot{t: s.t}
	c := connectTo(t, s, Config{Store: store, HTTPClient: &http.Client{Transport: rest}, Logger: b.log.logger()})
	stop := startBot(t, c, func(_ context.Context, m *Incoming) error {
		if b.attempts.Add(1); b.isDown.Load() || strings.HasPrefix(m.Text(), "bad") {
			return errors.New("the database is down")
		}
		fmt.Fprint(&b.seen, m.Text(), " ")
		return nil
	})
	b.stop = func() {
		if err := errors.Join(stop(), c.Close()); err != nil {
			t.Error(err)
		}
	}
	b.client, b.conn = c, s.greet()
	synctest.Wait()
	return b
}

// after lets time pass, and checks what the handler has finished so far, and the highest new ack.
func (b *outageBot) after(d time.Duration, handled string, acked uint64) {
	b.t.Helper()
	var last uint64
	for ; d > 0; d -= 20 * time.Second {
		<-time.After(min(d, 20*time.Second))
		b.conn.send(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Pong{Pong: &clientpb.Pong{}}})
		last = max(last, b.conn.lastAck())
	}
	got := strings.TrimSpace(b.seen.settled())
	if last = max(last, b.conn.lastAck()); got != handled || last != acked {
		b.t.Errorf("handled %q and acked %d, want %q and %d", got, last, handled, acked)
	}
}

// setAside returns the ids of the messages that a store has.
func setAside(t *testing.T, store Store) (ids string) {
	t.Helper()
	records, _ := store.Load(t.Context())
	for _, r := range records {
		var saved task
		if strings.HasPrefix(r.Key, keyAside) && json.Unmarshal(r.Value, &saved) == nil {
			ids += saved.Message.ID + " "
		}
	}
	return strings.TrimSpace(ids)
}

// Nothing is acked during the outage, so that a bot which is deployed again without its store loses nothing either.
func TestBotOutlastsAnOutageInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := linked(t)
		b := startOutageBot(t, store, answeringREST())
		defer b.stop()
		b.isDown.Store(true)
		for i := range uint64(5) {
			b.conn.send(deliverFrame(1+i, fmt.Sprint("m", i)))
		}
		b.after(time.Hour, "", 0)
		b.isDown.Store(false)
		b.conn.send(deliverFrame(6, "new"))
		b.after(time.Second, "m0 m1 m2 m3 m4 new", 6)
		if left := setAside(t, store); left != "" {
			t.Errorf("the store still has %s", left)
		}
	})
}

// A run of failing messages holds up neither other conversations nor its own.
func TestBotSetsFailingMessagesAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := linked(t)
		b := startOutageBot(t, store, answeringREST())
		defer b.stop()
		for i := range uint64(300) {
			b.conn.send(deliverFrame(1+i, fmt.Sprint("bad", i)))
		}
		b.conn.send(messageFrom("carol", 301, "other"))
		b.after(time.Second, "other", 301)
		b.conn.send(deliverFrame(302, "same"))
		b.after(time.Second, "other same", 302)
		if got := len(strings.Fields(setAside(t, store))); got != 300 {
			t.Errorf("%d messages are set aside", got)
		}
	})
}

// A message outlasts a long outage of the bot's database, at the cost of few attempts and fewer lines of the log.
func TestBotKeepsAMessageForOverADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startOutageBot(t, linked(t), answeringREST())
		defer b.stop()
		b.isDown.Store(true)
		b.conn.send(deliverFrame(1, "kept"))
		b.after(25*time.Hour, "", 0)
		if lines := strings.Count(b.log.settled(), "the handler has failed"); lines != 11 || b.attempts.Load() > 125 {
			t.Errorf("%d of %d attempts are logged", lines, b.attempts.Load())
		}
		b.isDown.Store(false)
		b.after(16*time.Minute, "kept", 1)
	})
}

// A message waits in the store as long as on the server. A partition costs no message, however long it lasts.
func TestBotDropsAMessageAfterTheTimeToLive(t *testing.T) {
	const day = 24 * time.Hour
	for name, test := range map[string]struct {
		age, timeToLive time.Duration
		status          int
		left            string
	}{
		"within the default": {29 * day, 0, http.StatusOK, "bad"},
		"beyond the default": {31 * day, 0, http.StatusOK, ""},
		"a longer setting":   {31 * day, 90 * day, http.StatusOK, "bad"},
		"a shorter setting":  {2 * time.Hour, time.Hour, http.StatusOK, ""},
		"a partition":        {31 * day, 30 * day, http.StatusServiceUnavailable, "bad"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, store, rest := newFakeServer(t), linked(t), answeringREST()
			s.timeToLive = durationpb.New(test.timeToLive)
			rest["GET /v1/users/bob"] = func(string) (int, string) { return test.status, `{"code":"unavailable"}` }
			b := startOutageBot(t, store, rest)
			b.conn.send(deliverFrame(1, "bad"))
			b.after(time.Second, "", 0)
			b.stop()

			<-time.After(test.age)
			b = startOutageBotAt(s, store, rest)
			defer b.stop()
			b.after(time.Hour, "", 0)
			isLogged := strings.Contains(b.log.settled(), "is dropped")
			if left := setAside(t, store); left != test.left || isLogged != (left == "") || b.attempts.Load() < botAttempts {
				t.Errorf("%s: after %d attempts, the store has %q; logged: %v", name, b.attempts.Load(), left, isLogged)
			}
		})
	}
}

// The apps give each message its chat's timer as its TTL. So the TTL ends a message whose timer the bot never got.
func TestBotDropsAMessageAtTheEndOfItsTTL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := linked(t)
		b := startOutageBot(t, store, answeringREST())
		f := deliverFrame(1, "bad")
		f.GetDeliver().Expires = uint64(time.Minute.Milliseconds()) << 16 // the fake server's clock is 0 at each welcome
		b.conn.send(f)
		b.after(time.Second, "", 0)
		b.stop()

		b = startOutageBot(t, store, answeringREST())
		defer b.stop()
		for _, want := range []string{"bad", ""} {
			if b.after(40*time.Second, "", 0); setAside(t, store) != want {
				t.Errorf("the store has %q, want %q", setAside(t, store), want)
			}
		}
	})
}

// After a restart, a message that is both in the store and unacked is handled once.
func TestBotHandlesARestoredMessageOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := linked(t)
		b := startOutageBot(t, store, answeringREST())
		b.isDown.Store(true)
		b.conn.send(deliverFrame(1, "one"), deliverFrame(2, "two"))
		b.after(time.Second, "", 0)
		b.stop()

		b = startOutageBot(t, store, answeringREST())
		defer b.stop()
		b.after(time.Second, "one two", 0)
		b.conn.send(deliverFrame(1, "one"), deliverFrame(2, "two"))
		b.after(time.Second, "one two", 2)
	})
}

// testdata/aside.store was written against the fake server. A bot had set aside "kept", and had acked it.
func TestStoreWithAMessageSetAsideOpens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startOutageBot(t, openFixture(t, "aside.store"), answeringREST())
		defer b.stop()
		b.after(time.Second, "kept", 0)
	})
}

func TestBotForgetsDeletedAndDisappearedMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const team = "g_d6bbp7gdiwboc24mncspyy47et"
		store, rest, seq := linked(t), answeringREST(), uint64(0)
		rest["GET /v1/conversations/bob/timers"] = func(string) (int, string) { return http.StatusOK, `{"timers":[{"seconds":60,"time":"1"}]}` }
		b := startOutageBot(t, store, rest)
		defer b.stop()
		say := func(user string, conv Conversation, id, target, control string) {
			seq++
			f := messageFrom(user, seq, id)
			d := f.GetDeliver()
			d.Conversation, d.Time = conv.proto(), uint64(b.client.ServerTime().UnixMilli())<<16+2
			if control != "" {
				d.Kind, d.ReplyTo, d.Payload = clientpb.Kind_CONTROL, target, []byte(control)
			}
			b.conn.send(f)
		}
		b.isDown.Store(true)
		say("bob", With("bob"), "fleeting", "", "")
		say("bob", InGroup(team), "secret", "", "")
		say("bob", InGroup(team), "edit", "secret", `{"edit":{"text":"new"}}`)
		say("carol", InGroup(team), "forged", "secret", `{"delete":{}}`)
		b.after(time.Second, "", 0)
		if got := strings.Fields(setAside(t, store)); len(got) != 4 {
			t.Errorf("after another user's deletion, the store has %s", got)
		}
		say("bob", InGroup(team), "deletion", "secret", `{"delete":{}}`)
		b.after(time.Minute, "", 3)
		if got := setAside(t, store); got != "forged deletion" {
			t.Errorf("in the end, the store has %s", got)
		}
	})
}

// The file is a journal, which keeps a deleted record until it is rewritten.
func TestTextThatWasSetAsideLeavesTheFile(t *testing.T) {
	for _, isUnlinked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, store := newFakeServer(t), openFixture(t, "aside.store")
			c := connectTo(t, s, Config{Store: store})
			conn := s.greet()
			a, _ := loadAside(c)
			if isUnlinked {
				conn.closeBy(4103, "unlinked")
			} else {
				a.apply(&Message{From: Device{User: "bob"}, Conversation: With("bob"), Kind: KindControl, Payload: []byte(`{"delete":{}}`), ReplyTo: "kept"})
			}
			<-time.After(10 * time.Second)
			file, err := os.ReadFile(store.path)
			if err := errors.Join(err, c.Close()); err != nil || bytes.Contains(file, []byte(base64.StdEncoding.EncodeToString([]byte("kept")))) {
				t.Errorf("unlinked: %v; the file still has the text, or %v", isUnlinked, err)
			}
		})
	}
}

// The server cannot see an encrypted chat's timer, and can forge only what is not encrypted.
func TestAsideInAnEncryptedChat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := linked(t)
		c := connectTo(t, newFakeServer(t), Config{Store: store})
		defer c.Close()
		message := func(p Protection, kind Kind, payload string) *Message {
			return &Message{ID: payload, From: Device{User: "bob"}, Conversation: With("bob"), Time: Time(time.Now().UnixMilli() << 16), Kind: kind, Payload: []byte(payload), Protection: p, ReplyTo: "secret"}
		}
		a, _ := loadAside(c)
		a.apply(message(Encrypted, KindControl, `{"timer":{"seconds":60}}`))
		a, _ = loadAside(c)
		a.apply(message(Downgraded, KindControl, `{"timer":{"seconds":1}}`))
		<-time.After(time.Second) // a timer applies to later messages
		a.add(&task{Message: message(Encrypted, KindText, "secret")}, 0)
		a.apply(message(Downgraded, KindControl, `{"delete":{}}`))
		for _, want := range []string{"secret", ""} {
			<-time.After(40 * time.Second)
			if a.expire(); setAside(t, store) != want {
				t.Errorf("the store has %q, want %q", setAside(t, store), want)
			}
		}
	})
}

// fullAside has 64 messages of a MiB from so many users. Each is a day old, and in a group of its own.
func fullAside(t *testing.T, users int) (a *aside, tasks []*task) {
	c := connectTo(t, newFakeServer(t), Config{Logger: (&notes{}).logger()})
	t.Cleanup(func() { _ = c.Close() })
	a, _ = loadAside(c)
	for i := range 64 {
		m := &Message{From: Device{User: fmt.Sprint("user", i%users)}, Conversation: InGroup(fmt.Sprint("g_", i))}
		tasks = append(tasks, &task{Message: m, Since: time.Now().Add(-asideTrial), key: fmt.Sprintf("%s%016d", keyAside, i)})
		a.insertLocked(tasks[i], 1<<20)
	}
	a.count = 64
	return a, tasks
}

// A user who fills much of the room loses a message, and cannot stop the bot by writing in many groups.
func TestAsideIsBounded(t *testing.T) {
	for users, wantRoom := range map[int]bool{2: true, 16: false} {
		synctest.Test(t, func(t *testing.T) {
			a, tasks := fullAside(t, users)
			hasRoom := a.add(&task{Message: &Message{Conversation: With("bob")}}, 0)
			if hasRoom != wantRoom || a.hasLocked(tasks[0]) == wantRoom || a.size > asideCapacity {
				t.Errorf("with %d users, add returns %v, and the size is %d", users, hasRoom, a.size)
			}
		})
	}
}

// Messages that always fail add up over weeks, and must not stop a bot that works. An outage and its end cost no message.
func TestFullAsideDropsWhatFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, tasks := fullAside(t, 16)
		check := func(when string, wantRoom bool) {
			if a.add(&task{Message: &Message{Conversation: With("bob")}}, 0) != wantRoom || a.hasLocked(tasks[5]) == wantRoom {
				t.Errorf("%s, want room: %v", when, wantRoom)
			}
		}
		a.succeededAt = tasks[5].Since
		a.postpone(tasks[5])
		check("in an outage", false)
		a.noteSuccess()
		check("at the end of an outage", false)
		a.postpone(tasks[9])
		a.postpone(tasks[5])
		check("after another failure", true)
	})
}

// A proxy that fails only for uploads stops no other user, and the log names the proxy.
func TestBotBehindAProxyThatRefusesUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, seen, log, rest := newFakeServer(t), &notes{}, &notes{}, answeringREST()
		rest["POST /v1/media"] = func(string) (int, string) { return http.StatusInternalServerError, "<html>" }
		c := connectTo(t, s, Config{HTTPClient: &http.Client{Transport: rest}, Logger: log.logger()})
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) (err error) {
			if m.From.User == "bob" {
				_, err = c.Attach(ctx, m.Conversation, Attachment{Kind: KindDocument, Data: strings.NewReader("file"), Size: 4})
			} else {
				fmt.Fprint(seen, ".")
			}
			return err
		})
		conn := s.greet()
		for seq := uint64(1); seq <= 320; seq++ {
			conn.send(messageFrom(map[bool]string{true: "bob", false: "carol"}[seq <= 20], seq, fmt.Sprint(seq)))
		}
		if acked, got := conn.keepUnavailable(60), len(seen.settled()); acked != 320 || got != 300 {
			t.Errorf("acked %d, and handled %d", acked, got)
		}
		if got := log.settled(); !strings.Contains(got, "a proxy") || strings.Contains(got, "unavailable") {
			t.Errorf("the log has %s", got)
		}
		if err := errors.Join(stop(), c.Close()); err != nil {
			t.Error(err)
		}
	})
}

// Handlers that repeat a failing upload must not take all the places.
func TestFailingUploadsOfManyUsersHoldUpNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, seen, rest := newFakeServer(t), &notes{}, answeringREST()
		rest["POST /v1/media"] = func(string) (int, string) { return http.StatusInternalServerError, "<html>" }
		c := connectTo(t, s, Config{HTTPClient: &http.Client{Transport: rest}, Logger: (&notes{}).logger()})
		defer c.Close()
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) (err error) {
			if m.From.User == "carol" {
				fmt.Fprint(seen, ".")
			} else {
				_, err = c.Attach(ctx, m.Conversation, Attachment{Kind: KindDocument, Data: strings.NewReader("file"), Size: 4})
			}
			return err
		})
		conn := s.greet()
		for seq := uint64(1); seq <= 18; seq++ {
			conn.send(messageFrom(fmt.Sprint("user", seq), seq, "file"))
		}
		synctest.Wait()
		conn.send(messageFrom("carol", 19, "text"))
		if conn.keepUnavailable(3); seen.settled() != "." {
			t.Error("the text still waits")
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

// answeringREST answers the calls with which a bot asks whether its server is available.
func answeringREST() fakeREST {
	answer := func(string) (int, string) { return http.StatusOK, "{}" }
	return fakeREST{"GET /v1/devices": answer, "GET /v1/users/bob": answer}
}

// A handler that waited for one peer's shard would in time stop the whole bot.
func TestBotLeavesStalledRepliesQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeServer(t)
		c := connectTo(t, s, Config{Logger: (&notes{}).logger()})
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
			_, err := m.Reply(ctx, m.Text())
			return err
		})
		conn := s.greet()
		conn.send(messageFrom("bob", 1, "one"), messageFrom("bob", 2, "two"))
		if acked := conn.keepUnavailable(60); acked != 2 || len(c.Unsent()) != 2 {
			t.Errorf("acked %d, with %d replies queued", acked, len(c.Unsent()))
		}
		if err := errors.Join(stop(), c.Close()); err != nil {
			t.Error(err)
		}
	})
}
