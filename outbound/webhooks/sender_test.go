package webhooks

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/outbound/signing"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func jobOf(t *testing.T, typ hook.Type, e *storepb.WebhookEvent) job.Job {
	e.Type = uint32(typ)
	body, err := e.MarshalVTStrict()
	if err != nil {
		t.Fatal(err)
	}
	return job.Job{Ref: job.Ref{Shard: 7, Number: 9}, Job: &storepb.Job{Body: body, Created: 1_767_323_045_006}}
}

func secretOf(letter string) signing.Secrets {
	return signing.Secrets{[]byte(strings.Repeat(letter, 32))}
}

func newSender(t *testing.T, receive http.HandlerFunc) (*Sender, *httptest.Server) {
	server := httptest.NewServer(receive)
	t.Cleanup(server.Close)
	s := New(Config{URL: server.URL + "/?key=hush", Secrets: func() signing.Secrets { return secretOf("a") }, Log: slog.New(slog.DiscardHandler)})
	t.Cleanup(s.Close)
	return s, server
}

// The end-to-end test has the usual events. These have optional and empty fields.
func TestBodies(t *testing.T) {
	id := make([]byte, 16)
	for _, c := range []struct {
		typ   hook.Type
		event *storepb.WebhookEvent
		data  string
	}{
		{hook.MessageAccepted, &storepb.WebhookEvent{User: "bob", Message: &storepb.Message{
			Id: id, From: "alice", Order: 1, Time: 1 << 60, Kind: 9, ReplyTo: id, Payloads: []*storepb.DevicePayload{{Device: 2, Payload: []byte{0xff}}},
		}}, `{"id":"00000000-0000-0000-0000-000000000000","from":{"user":"alice","device":0},"to":{"user":"bob"},"order":"1","time":"1152921504606846976",` +
			`"kind":"ENCRYPTED","replyTo":"00000000-0000-0000-0000-000000000000","payload":"","payloads":[{"user":"bob","device":2,"payload":"/w=="}]}`},
		{hook.MessageAccepted, &storepb.WebhookEvent{Group: "g_1", Message: &storepb.Message{
			Id: id, From: "alice", Order: 1, Time: 2, Kind: 9, Media: []string{"m"}, Mentions: []string{"bob"}, RemovedBy: "*",
		}}, `{"id":"00000000-0000-0000-0000-000000000000","from":{"user":"alice","device":0},"to":{"group":"g_1"},"order":"1","time":"2",` +
			`"kind":"ENCRYPTED","payload":"","media":["m"],"mentions":["bob"],"removedBy":"*"}`},
		{hook.MessageDelivered, &storepb.WebhookEvent{Group: "g_1", Receipt: &storepb.Watermark{Peer: "alice", Delivered: 5, Undelivered: []*storepb.Range{{First: 2, Last: 3}}}},
			`{"from":{"user":"alice"},"to":{"group":"g_1"},"order":"5","undelivered":[{"first":"2","last":"3"}]}`},
		{hook.UserCreated, &storepb.WebhookEvent{User: "bob", Name: "\"Bob\"\n"}, `{"user":"bob","name":"\"Bob\"\n"}`},
	} {
		got, err := encode(jobOf(t, c.typ, c.event))
		if want := `{"type":"` + c.typ.String() + `","timestamp":"2026-01-02T03:04:05.006Z","data":` + c.data + "}"; err != nil || string(got) != want {
			t.Errorf("got %s (%v)\nwant %s", got, err, want)
		}
	}
}

// Only 2xx ends an event. A redirect is not followed, and an endless response is cut off.
func TestResponses(t *testing.T) {
	statuses := make(chan int, 1)
	s, server := newSender(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			t.Error("a redirect was followed")
			return
		}
		w.Header().Set("Location", "/elsewhere")
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(<-statuses)
		for err := error(nil); err == nil; {
			_, err = w.Write(make([]byte, 4096))
		}
	})
	j := jobOf(t, hook.UserDeleted, &storepb.WebhookEvent{User: "bob"})
	for _, status := range []int{200, 204, 307, 401, 410, 429, 500} {
		statuses <- status
		got := s.Send(t.Context(), j)
		if status < 300 && got != (job.Result{}) ||
			status >= 300 && (got.Outcome != job.Retry || got.After != 7*time.Second || !strings.Contains(got.Err.Error(), strconv.Itoa(status))) {
			t.Errorf("status %d: %+v", status, got)
		}
	}
	server.Close()
	if got := s.Send(t.Context(), j); got.Outcome != job.Retry || got.Blame != job.BlameNone || strings.Contains(got.Err.Error(), "hush") {
		t.Errorf("without a receiver: %+v", got)
	}
}
