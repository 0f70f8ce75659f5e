package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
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

// A bot waits for its server without a limit. For quarantined peers it waits a minute, and serves others meanwhile.
func TestBotWaitsOutAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isBack atomic.Bool
		answer := func(string) (int, string) {
			if isBack.Load() {
				return http.StatusOK, "{}"
			}
			return http.StatusBadGateway, ""
		}
		s, seen, rest := newFakeServer(t), &notes{}, fakeREST{"GET /v1/devices": answer, "GET /v1/users/bob": answer}
		for i := range 20 {
			rest[fmt.Sprint("GET /v1/users/gone", i)] = func(string) (int, string) {
				return http.StatusServiceUnavailable, `{"code":"unavailable","reason":"quarantined"}`
			}
		}
		c := connectTo(t, s, Config{HTTPClient: &http.Client{Transport: rest}, Logger: (&notes{}).logger()})
		stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
			if _, err := c.Profile(ctx, m.From.User); err != nil {
				return errors.New("the handler's own error")
			}
			fmt.Fprint(seen, m.From.User)
			return nil
		})
		conn := s.greet()
		for i := range uint64(60) {
			conn.send(messageFrom(fmt.Sprint("gone", i%20), 1+i, "hello"))
		}
		conn.send(messageFrom("bob", 61, "hello"))

		acked := conn.keepUnavailable(600)
		isBack.Store(true)
		acked += conn.keepUnavailable(30)
		if got := seen.settled(); got != "bob" || acked != 0 {
			t.Errorf("handled %q, and acked %d", got, acked)
		}
		if acked = conn.keepUnavailable(60); acked != 61 {
			t.Errorf("in the end, acked %d", acked)
		}
		if err := errors.Join(stop(), c.Close()); err != nil {
			t.Error(err)
		}
	})
}

// A peer's shard can lack a majority for long while the bot's own works. That must cost no message,
// also if the handler meets it only as its own timeout.
func TestBotWaitsOutAPartition(t *testing.T) {
	for _, callsServer := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			var isBack atomic.Bool
			s, seen, rest := newFakeServer(t), &notes{}, answeringREST()
			peer := "bob"
			if callsServer {
				peer = "carol" // the handler's call goes to a third shard
			}
			rest["GET /v1/users/"+peer] = func(string) (int, string) {
				if isBack.Load() {
					return http.StatusOK, "{}"
				}
				return http.StatusServiceUnavailable, `{"code":"unavailable"}`
			}
			c := connectTo(t, s, Config{HTTPClient: &http.Client{Transport: rest}, Logger: (&notes{}).logger()})
			stop := startBot(t, c, func(ctx context.Context, m *Incoming) error {
				if callsServer {
					_, _ = c.Profile(ctx, peer)
				}
				if !isBack.Load() {
					return context.DeadlineExceeded
				}
				fmt.Fprint(seen, m.Text())
				return nil
			})
			conn := s.greet()
			conn.send(messageFrom("bob", 1, "hello"))
			if acked := conn.keepUnavailable(600); acked != 0 {
				t.Errorf("during the partition, acked %d", acked)
			}
			isBack.Store(true)
			if acked, got := conn.keepUnavailable(30), seen.settled(); acked != 1 || got != "hello" {
				t.Errorf("after the partition, handled %q, and acked %d", got, acked)
			}
			if err := errors.Join(stop(), c.Close()); err != nil {
				t.Error(err)
			}
		})
	}
}

type withoutLength struct{ fakeREST }

func (w withoutLength) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := w.fakeREST.RoundTrip(r)
	if err == nil {
		resp.ContentLength = -1
	}
	return resp, err
}

// The file's last block is damaged, so each download first breaks off.
func TestBotSkipsALostFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, rest, requests := newFakeServer(t), answeringREST(), 0
		file := &contentpb.Media{Id: "m_" + strings.Repeat("a", 48), Size: 100, Sha256: strings.Repeat("0", 64)}
		rest["GET /v1/media/"+file.GetId()] = func(string) (int, string) {
			if requests++; requests == 1 {
				return http.StatusOK, "the first block"
			}
			return http.StatusServiceUnavailable, `{"code":"unavailable","reason":"file_lost"}`
		}
		c := connectTo(t, s, Config{HTTPClient: &http.Client{Transport: withoutLength{rest}}, Logger: (&notes{}).logger()})
		stop := startBot(t, c, func(ctx context.Context, _ *Incoming) error {
			requests = 0
			_, err := c.ReadMedia(ctx, file, nil)
			return err
		})
		conn := s.greet()
		conn.send(messageFrom("bob", 1, "hello"))
		if acked := conn.keepUnavailable(600); acked != 1 {
			t.Error("the message still holds up the bot")
		}
		if err := errors.Join(stop(), c.Close()); err != nil {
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
