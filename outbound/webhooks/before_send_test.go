package webhooks

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/review"
	"github.com/rookery-im/rookery/outbound/signing"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// newHook returns a hook whose backend always gives one response, or never any if the status is 0.
func newHook(t *testing.T, onFailure string, status int, body string) *BeforeSend {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _ = io.Copy(io.Discard, r.Body); status == 0 {
			<-r.Context().Done()
			return
		}
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(backend.Close)
	s := New(Config{Secrets: func() signing.Secrets { return secretOf("a") }, Log: slog.New(slog.DiscardHandler)})
	h := s.BeforeSend(BeforeSendConfig{backend.URL, time.Minute, onFailure}, prometheus.NewRegistry())
	t.Cleanup(h.Close)
	return h
}

// verdictOn returns the reason of a refusal, or the new payload.
func verdictOn(h *BeforeSend, user string, m *nodepb.Send) string {
	done := make(chan string, 1)
	h.Ask(user, 1, m, func(v review.Verdict) { done <- v.Refusal.GetReason() + string(v.Payload) })
	return <-done
}

// A Go struct without omitempty encodes the fields that are not set. They must not blank a message or a status post.
func TestZeroValuesAreAbsent(t *testing.T) {
	for _, body := range []string{`{"allow":true,"payload":"","reason":""}`, `{"allow":true,"payload":null,"payloads":[],"reason":null}`} {
		for _, to := range []string{"bob", ""} {
			done := make(chan review.Verdict, 1)
			newHook(t, "refuse", 200, body).Ask("ann", 1, &nodepb.Send{To: to, Payload: []byte("hi")}, func(v review.Verdict) { done <- v })
			if v := <-done; v.Refusal != nil || v.Payload != nil {
				t.Errorf("%s, to %q: refusal %v, payload %q", body, to, v.Refusal, v.Payload)
			}
		}
	}
}

// Only a clear answer is a verdict. Everything else follows the setting.
func TestVerdicts(t *testing.T) {
	for onFailure, failed := range map[string]string{"refuse": "unchecked", "allow": ""} {
		for _, c := range []struct {
			status     int
			body, want string
		}{
			{200, `{"allow":true,"more":1}`, ""},
			{200, `{"allow":true,"payload":"aGk="}`, "hi"},
			{200, `{"allow":false,"reason":5}`, "refused"},
			{200, "\ufeff" + `{"allow":false}`, "refused"},
			{200, `{"allow":"yes"}`, failed},
			{200, `{"allow":[]}`, failed},
			{200, `{}`, failed},
			{200, `{"allow":true,"payload":"?"}`, failed},
			{200, `{"allow":true,"payload":"` + strings.Repeat("a", 90_000) + `"}`, failed},
			{500, `{"allow":true}`, failed},
			{0, "", failed},
		} {
			h := newHook(t, onFailure, c.status, c.body)
			if c.status == 0 {
				h.cfg.Load().Timeout = time.Millisecond
			}
			if got := verdictOn(h, "ann", &nodepb.Send{To: "bob"}); got != c.want {
				t.Errorf("%s, %d %.40s: got %.40q, want %q", onFailure, c.status, c.body, got, c.want)
			}
		}
	}
}

// Keys pass a hook that refuses everything, and an edit cannot pose as one.
func TestOnlyKeysAreExempt(t *testing.T) {
	h := newHook(t, "refuse", 200, `{"allow":false}`)
	for _, c := range [][3]string{
		{"\xE2\xEE\x04", "\xE2\xEE\x02", ""},
		{"", "\xE2\xEE\x02", "refused"},
		{"\xE2\xEE\x05", "\xE2\xEE\x02", "refused"},
		{"\xE2\xEE\x04", `{"edit":{}}`, "refused"},
		{`{"edit":{}}`, "\xE2\xEE\x02", "refused"},
	} {
		m := &nodepb.Send{To: "bob", Kind: uint32(clientpb.Kind_CONTROL), Push: uint32(clientpb.Send_NONE)}
		m.Payload, m.Payloads = []byte(c[0]), []*nodepb.TargetPayload{{Payload: []byte(c[1])}}
		if got := verdictOn(h, "ann", m); got != c[2] {
			t.Errorf("%q: got %q", c, got)
		}
	}
}

// A message that may carry encryption keys is delivered without the hook's approval. Such a message must be marked, so
// that the recipient does not display it.
func TestUncheckedKeysAreMarked(t *testing.T) {
	for _, c := range []struct{ to, payload, answer, want string }{
		{"bob", "\xE2\xEE\x04", "down", "*key"},
		{"bob", "\xE2\xEE\x85", `{"allow":true}`, "*key"},
		{"bob", "\xE2\xEE\x05", `{"allow":true}`, ""},
		{"ann", "\xE2\xEE\x05", "down", ""},
		{"bob", "", "down", "unchecked"},
	} {
		m := &nodepb.Send{To: c.to, Kind: uint32(clientpb.Kind_CONTROL), Push: uint32(clientpb.Send_NONE)}
		m.Payload, m.Payloads = []byte(c.payload), []*nodepb.TargetPayload{{Payload: []byte("\xE2\xEE\x02")}}
		done := make(chan review.Verdict, 1)
		newHook(t, "refuse", 200, c.answer).Ask("ann", 1, m, func(v review.Verdict) { done <- v })
		v := <-done
		v.Apply(review.Secret{}, m)
		if got := v.Refusal.GetReason() + strings.Join(m.GetMentions(), " "); got != c.want {
			t.Errorf("%q: got %q", c, got)
		}
	}
}

// Open calls are bounded. Neither a user's own flood nor a shutdown lets a message pass unchecked.
func TestOpenCallsAreBounded(t *testing.T) {
	h := newHook(t, "allow", 0, "")
	m := &nodepb.Send{To: "bob"}
	h.charge("ann", limits.BeforeSendUserBytes-2*limits.BeforeSendCall)
	var refused atomic.Bool
	h.Ask("ann", 1, m, func(v review.Verdict) { refused.Store(v.Refusal != nil) })
	h.mu.Lock()
	h.charge("others", limits.BeforeSendBytes)
	h.mu.Unlock()
	if ann, eve := verdictOn(h, "ann", m), verdictOn(h, "eve", m); ann != "unchecked" || eve != "" {
		t.Errorf("ann got %q, and eve %q", ann, eve)
	}
	if h.Close(); !refused.Load() {
		t.Error("the open call was allowed")
	}
}
