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
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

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
	endsAfter atomic.Int64 // the handler fails for this many attempts, and then the outage ends
}

func startOutageBot(t *testing.T, store Store, rest fakeREST) *outageBot {
	return startOutageBotAt(newFakeServer(t), store, rest)
}

func startOutageBotAt(s *fakeServer, store Store, rest fakeREST) *outageBot {
	t, b := s.t, &outageBot{t: s.t}
	c := connectTo(t, s, Config{Store: store, HTTPClient: &http.Client{Transport: rest}, Logger: b.log.logger()})
	stop := startBot(t, c, func(_ context.Context, m *Incoming) error {
		if b.attempts.Add(1) <= b.endsAfter.Load() || b.isDown.Load() || strings.HasPrefix(m.Text(), "bad") {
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

// storedIDs returns the ids of the messages that a store has.
func storedIDs(t *testing.T, store Store) (ids string) {
	t.Helper()
	records, _ := store.Load(t.Context())
	for _, r := range records {
		var saved task
		if strings.HasPrefix(r.Key, keyTask) && json.Unmarshal(r.Value, &saved) == nil {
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
		b.after(2*time.Hour, "", 0)
		b.isDown.Store(false)
		b.conn.send(deliverFrame(6, "new"))
		b.after(time.Second, "m0 m1 m2 m3 m4 new", 6)
		if left := storedIDs(t, store); left != "" {
			t.Errorf("the store still has %s", left)
		}
	})
}

// New messages must not each trigger a retry. Every retry calls the failing service again, and may repeat a side
// effect.
func TestNewMessagesCauseOneRetryPerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startOutageBot(t, linked(t), answeringREST())
		defer b.stop()
		b.isDown.Store(true)
		for i := range uint64(40) {
			b.conn.send(deliverFrame(1+i, fmt.Sprint("m", i)))
			<-time.After(50 * time.Millisecond)
		}
		if n := b.attempts.Load(); n > 3 {
			t.Errorf("the handler ran %d times in two seconds, want at most 3", n)
		}
	})
}

// No later message is tried until there is evidence that the handler works. So the messages stay in order, no matter
// when the outage ends.
func TestOutageKeepsTheOrderWheneverItEnds(t *testing.T) {
	for attempts := range int64(16) {
		synctest.Test(t, func(t *testing.T) {
			b := startOutageBot(t, linked(t), answeringREST())
			defer b.stop()
			b.endsAfter.Store(attempts)
			b.conn.send(deliverFrame(1, "one"), deliverFrame(2, "two"), deliverFrame(3, "three"))
			b.after(30*time.Minute, "one two three", 3)
		})
	}
}

// A series of poison messages blocks only its own conversation. That conversation resumes once the handler succeeds for a
// message from a different conversation.
func TestPoisonMessagesLetOthersPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := linked(t)
		b := startOutageBot(t, store, answeringREST())
		defer b.stop()
		for i := range uint64(300) {
			b.conn.send(deliverFrame(1+i, fmt.Sprint("bad", i)))
		}
		b.conn.send(deliverFrame(301, "same"))
		<-time.After(5 * time.Second)
		b.conn.send(messageFrom("carol", 302, "other"))
		b.after(time.Second, "other same", 302)
		b.conn.send(deliverFrame(303, "later"))
		b.after(time.Second, "other same later", 303)
		if got := len(strings.Fields(storedIDs(t, store))); got != 300 {
			t.Errorf("%d messages are stored", got)
		}
	})
}

// With a single conversation, no other message can succeed and show that the failing message is poison. Only the time
// limit unblocks the conversation.
func TestPoisonMessageHoldsItsConversationForAnHourAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startOutageBot(t, linked(t), answeringREST())
		defer b.stop()
		b.conn.send(deliverFrame(1, "bad"), deliverFrame(2, "good"))
		b.after(59*time.Minute, "", 0)
		b.after(2*time.Minute, "good", 2)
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

// A message is kept in the store for as long as the server would queue it.
func TestBotDropsAMessageAfterTheTimeToLive(t *testing.T) {
	const day = 24 * time.Hour
	for name, test := range map[string]struct {
		age, timeToLive time.Duration
		left            string
	}{
		"within the default": {29 * day, 0, "bad"},
		"beyond the default": {31 * day, 0, ""},
		"a longer setting":   {31 * day, 90 * day, "bad"},
		"a shorter setting":  {2 * time.Hour, time.Hour, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, store, rest := newFakeServer(t), linked(t), answeringREST()
			s.timeToLive = durationpb.New(test.timeToLive)
			b := startOutageBot(t, store, rest)
			b.conn.send(deliverFrame(1, "bad"))
			b.after(time.Second, "", 0)
			b.stop()

			<-time.After(test.age)
			b = startOutageBotAt(s, store, rest)
			defer b.stop()
			b.after(time.Hour, "", 0)
			isLogged := strings.Contains(b.log.settled(), "is dropped")
			if left := storedIDs(t, store); left != test.left || isLogged != (left == "") || b.attempts.Load() == 0 {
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
			if b.after(40*time.Second, "", 0); storedIDs(t, store) != want {
				t.Errorf("the store has %q, want %q", storedIDs(t, store), want)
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

// Up to 64 MiB of messages can come from the store, and must not stay in memory once they are handled.
func TestBotReleasesRestoredMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connectTo(t, newFakeServer(t), Config{Store: openFixture(t, "aside.store")})
		defer c.Close()
		q, _ := loadQueue(c)
		message := weak.Make(q.tasks[With("bob")][0].Message)
		q.succeed(q.tasks[With("bob")][0], time.Now())
		if runtime.GC(); message.Value() != nil {
			t.Error("the message is still in memory")
		}
		runtime.KeepAlive(q)
	})
}

// Release 0.9 wrote testdata/aside.store against the fake server. That bot's handler had failed for "kept", and the bot had acked
// the message.
func TestStoreWithARetryQueueOpens(t *testing.T) {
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
		if got := strings.Fields(storedIDs(t, store)); len(got) != 4 {
			t.Errorf("after another user's deletion, the store has %s", got)
		}
		say("bob", InGroup(team), "deletion", "secret", `{"delete":{}}`)
		b.after(time.Minute, "", 3)
		if got := storedIDs(t, store); got != "forged deletion" {
			t.Errorf("in the end, the store has %s", got)
		}
	})
}

// The file is a journal, which keeps a deleted record until it is rewritten.
func TestTextOfTheRetryQueueLeavesTheFile(t *testing.T) {
	for _, isUnlinked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s, store := newFakeServer(t), openFixture(t, "aside.store")
			c := connectTo(t, s, Config{Store: store})
			conn := s.greet()
			a, _ := loadQueue(c)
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
func TestRetryQueueInAnEncryptedChat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := linked(t)
		c := connectTo(t, newFakeServer(t), Config{Store: store})
		defer c.Close()
		message := func(p Protection, kind Kind, payload string) *Message {
			return &Message{ID: payload, From: Device{User: "bob"}, Conversation: With("bob"), Time: Time(time.Now().UnixMilli() << 16), Kind: kind, Payload: []byte(payload), Protection: p, ReplyTo: "secret"}
		}
		a, _ := loadQueue(c)
		a.apply(message(Encrypted, KindControl, `{"timer":{"seconds":60}}`))
		a, _ = loadQueue(c)
		a.apply(message(Downgraded, KindControl, `{"timer":{"seconds":1}}`))
		<-time.After(time.Second) // a timer applies to later messages
		a.add(message(Encrypted, KindText, "secret"), 1)
		a.fail(a.unacked[0], nil, time.Time{}, time.Hour)
		a.apply(message(Downgraded, KindControl, `{"delete":{}}`))
		for _, want := range []string{"secret", ""} {
			<-time.After(40 * time.Second)
			if a.expire(); storedIDs(t, store) != want {
				t.Errorf("the store has %q, want %q", storedIDs(t, store), want)
			}
		}
	})
}

// fullQueue returns a queue with 64 messages of 1 MiB from the given number of users. Each message is in a separate group,
// and has just failed for the first time. hasRoom tries to store another user's message, and reports whether that
// succeeded.
func fullQueue(t *testing.T, users int) (q *queue, tasks []*task, hasRoom func() bool) {
	c := connectTo(t, newFakeServer(t), Config{Logger: (&notes{}).logger()})
	t.Cleanup(func() { _ = c.Close() })
	q, _ = loadQueue(c)
	for i := range uint64(64) {
		m := &Message{From: Device{User: fmt.Sprint("user", int(i)%users)}, Conversation: InGroup(fmt.Sprint("g_", i))}
		tasks = append(tasks, &task{Message: m, Since: time.Now(), number: 1 + i})
		q.insert(tasks[i])
		q.resize(tasks[i], 1<<20)
	}
	q.add(&Message{From: Device{User: "bob"}, Conversation: With("bob")}, 1)
	other := q.unacked[0]
	return q, tasks, func() bool { return q.store(other) }
}

// A user who floods the queue with poison messages loses their own messages, in any group. An outage loses no message.
func TestFloodPushesOutNobodyElse(t *testing.T) {
	for users, wantRoom := range map[int]bool{3: true, 16: false} {
		synctest.Test(t, func(t *testing.T) {
			q, tasks, hasRoom := fullQueue(t, users)
			if q.fail(tasks[0], nil, time.Time{}, defaultTimeToLive); hasRoom() {
				t.Errorf("with %d users, an outage has cost a message", users)
			}
			q.fail(tasks[0], nil, time.Now().Add(time.Second), defaultTimeToLive)
			if hasRoom() != wantRoom || tasks[63].isDone != wantRoom || q.size > queueCapacity {
				t.Errorf("with %d users, want room: %v; the size is %d", users, wantRoom, q.size)
			}
		})
	}
}

// Poison messages add up over weeks, and must not stop a working bot. No message is lost during or after a long outage.
func TestFullQueueDropsOldPoison(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, tasks, hasRoom := fullQueue(t, 16)
		check := func(when string, wantRoom bool) {
			if hasRoom() != wantRoom || tasks[5].isDone != wantRoom {
				t.Errorf("%s, want room: %v", when, wantRoom)
			}
		}
		tasks[5].Since, tasks[9].Since = time.Now().Add(-poisonRetention), time.Now().Add(-poisonRetention)
		q.fail(tasks[5], nil, time.Time{}, defaultTimeToLive)
		check("in an outage", false)
		q.succeededAt = time.Now()
		check("at the end of an outage", false)
		q.fail(tasks[9], nil, q.succeededAt, defaultTimeToLive)
		q.fail(tasks[5], nil, q.succeededAt, defaultTimeToLive)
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
		if acked, got := conn.keepUnavailable(180), len(seen.settled()); acked != 320 || got != 300 {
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

// answeringREST returns a fake REST API for the request that a bot makes to detect other running instances of itself.
func answeringREST() fakeREST {
	return fakeREST{"GET /v1/devices": func(string) (int, string) { return http.StatusOK, "{}" }}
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

// A user can send any number of messages while their own mailbox is full. The bot's replies must neither fill the
// outbox nor be lost.
func TestFullMailboxHoldsOnlyItsConversation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, seen := newFakeServer(t), &notes{}
		c := connectTo(t, s, Config{QueueLimit: 2, Logger: (&notes{}).logger()})
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
			fmt.Fprint(seen, m.Text(), " ")
			for range map[string]int{"one": 3}[m.Text()] { // beyond the limit of the outbox
				_, _ = c.Queue(ctx, Text("bob", "more"))
			}
			_, err := m.Reply(ctx, m.Text())
			return err
		})
		conn := s.greet()
		serve := func(isFull bool) {
			for range 40 {
				<-time.After(time.Second)
				conn.send(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Pong{Pong: &clientpb.Pong{}}})
				for _, f := range conn.written() {
					if send := f.GetSend(); isFull && send.GetTo().GetUser() == "bob" {
						conn.send(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Error{Error: &clientpb.Error{Id: send.GetId(), Code: "mailbox_full", Retryable: new(true)}}})
					} else if send != nil {
						conn.send(sentFrame(send.GetId()))
					}
				}
			}
		}
		conn.send(deliverFrame(1, "one"))
		synctest.Wait()
		conn.send(deliverFrame(2, "two"), deliverFrame(3, "three"), messageFrom("carol", 4, "other"))
		if serve(true); seen.settled() != "one other " {
			t.Errorf("with a full mailbox, handled %q", seen.settled())
		}
		serve(false)
		if serve(false); seen.settled() != "one other two three " || len(c.Unsent()) != 0 {
			t.Errorf("afterwards, handled %q, and %d replies wait", seen.settled(), len(c.Unsent()))
		}
		if err := errors.Join(stop(), c.Close()); err != nil {
			t.Error(err)
		}
	})
}
