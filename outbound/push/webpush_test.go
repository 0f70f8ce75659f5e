package push

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/base64"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	dto "github.com/prometheus/client_model/go"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// The requests follow RFC 8030 and RFC 8292. An end-to-end test decrypts the body with another implementation.
func TestWebPushRequest(t *testing.T) {
	var header http.Header
	var s *service
	tokens := map[string]bool{}
	s = startService(t, func(w http.ResponseWriter, r *http.Request) {
		header = r.Header
		token, key, _ := strings.Cut(strings.TrimPrefix(header.Get("Authorization"), "vapid t="), ", k=")
		var claims jwt.RegisteredClaims
		_, err := jwt.ParseWithClaims(token, &claims, func(*jwt.Token) (any, error) {
			return ecdsa.ParseUncompressedPublicKey(elliptic.P256(), must(base64.RawURLEncoding.DecodeString(key)))
		}, jwt.WithValidMethods([]string{"ES256"}), jwt.WithAudience(s.URL), jwt.WithSubject("mailto:ops@example.org"), jwt.WithExpirationRequired(), jwt.WithTimeFunc(s.now))
		if err != nil || claims.ExpiresAt.Sub(s.now()) > 24*time.Hour {
			t.Errorf("claims %+v: %v", claims, err)
		}
		if body := must(io.ReadAll(r.Body)); len(body) != webPushBytes || header.Get("Content-Encoding") != "aes128gcm" {
			t.Errorf("%d bytes with %v", len(body), header)
		}
		tokens[token] = true
		w.WriteHeader(http.StatusCreated)
	})
	sender := s.sender(Config{Guard: loopback, Contact: "mailto:ops@example.org"})
	send := func(n Notification, urgency string, leastTTL, mostTTL, wantTokens int) {
		t.Helper()
		expect(t, urgency, sender.Send(t.Context(), webTarget(s.URL+"/"+secret), n), Sent, 0)
		s.locked(func() {
			ttl, _ := strconv.Atoi(header.Get("TTL"))
			if header.Get("Urgency") != urgency || ttl < leastTTL || ttl > mostTTL || len(tokens) != wantTokens || !strings.HasSuffix(header.Get("Authorization"), "k="+sender.VAPIDPublicKey()) {
				t.Errorf("%v, and %d tokens so far", header, len(tokens))
			}
		})
	}
	const fourWeeks = 28 * 24 * 3600
	send(message(), "high", fourWeeks, fourWeeks, 1)
	send(Notification{BadgeOnly: true, Expires: message().Expires}, "normal", fourWeeks, fourWeeks, 1)
	longest := strings.Repeat("x", limits.UserID)
	send(Notification{User: longest, Device: 1<<32 - 1, Conversation: longest, Badge: 1<<32 - 1, Urgent: true, Expires: s.now().Add(time.Hour)}, "high", 3000, 3600, 1)
	s.advance(13 * time.Hour)
	send(Notification{Call: true, Expires: s.now().Add(time.Hour)}, "high", 3000, 3600, 2)

	expect(t, "expired", sender.Send(t.Context(), webTarget(s.URL), Notification{Expires: s.now()}), Expired, 0)
	var sent dto.Metric
	if err := sender.attempts.WithLabelValues("webpush", "sent").Write(&sent); err != nil || sent.GetCounter().GetValue() != 4 || s.count() != 4 {
		t.Errorf("%v counted, %d received: %v", &sent, s.count(), err)
	}
	if got := origin(must(url.Parse("https://Push.Example.org:443/a"))); got != "https://push.example.org" {
		t.Errorf("origin %s", got)
	}
}

func TestWebPushAnswers(t *testing.T) {
	s := startService(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/"+secret+"?status=201")
		w.Header().Set("Retry-After", r.URL.Query().Get("after"))
		if r.URL.Query().Has("longHeader") {
			w.Header().Set("X-Long", strings.Repeat("x", 4*limits.PushAnswer))
		}
		w.WriteHeader(must(strconv.Atoi(r.URL.Query().Get("status"))))
		if r.URL.Query().Has("longBody") {
			if _, err := w.Write(make([]byte, 64<<20)); err == nil {
				t.Error("the sender read the whole body")
			}
		}
	})
	sender := s.sender(Config{Guard: loopback})
	for _, c := range []struct {
		query string
		want  Outcome
		after time.Duration
	}{
		{"201", Sent, 0}, {"200&longBody", Sent, 0}, {"201&longHeader", Retry, 0},
		{"404", Gone, 0}, {"410", Gone, 0},
		{"302", Refused, 0}, {"307", Refused, 0}, {"400", Refused, 0}, {"403", Refused, 0}, {"413", Refused, 0},
		{"406", Retry, 0}, {"406&after=60", Retry, time.Minute},
		{"408", Retry, 0}, {"500", Retry, 0}, {"429&after=7", Retry, 7 * time.Second}, {"503&after=9999999", Retry, time.Hour}, {"503&after=soon", Retry, 0},
	} {
		before := s.count()
		expect(t, c.query, sender.Send(t.Context(), webTarget(s.URL+"/"+secret+"?status="+c.query), message()), c.want, c.after)
		if n := s.count() - before; n != 1 {
			t.Errorf("%s: %d requests", c.query, n)
		}
	}
}

// An endpoint that never answers holds a worker only until the timeout.
func TestSilentEndpointTimesOut(t *testing.T) {
	s := startService(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	sender := s.sender(Config{Guard: loopback, Timeout: 50 * time.Millisecond})
	expect(t, "silent", sender.Send(context.Background(), webTarget(s.URL+"/"+secret), message()), Retry, 0)
}
