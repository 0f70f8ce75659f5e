package webhooks

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/moderation/review"
	"github.com/rookery-im/rookery/outbound/callout"
	"github.com/rookery-im/rookery/outbound/streak"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// BeforeSendConfig configures the before-send hook.
type BeforeSendConfig struct {
	URL       string // empty for no hook
	Timeout   time.Duration
	OnFailure string // "allow", or else a message without a verdict is refused
}

// BeforeSend is the review.Hook that asks the operator's backend. Each open call has a goroutine.
type BeforeSend struct {
	cfg       atomic.Pointer[BeforeSendConfig]
	sender    *Sender
	transport *http.Transport // its own, so that a backlog of events delays no message
	results   *prometheus.CounterVec
	seconds   prometheus.Histogram
	ctx       context.Context
	stop      context.CancelFunc
	calls     sync.WaitGroup
	failures  streak.Failures

	mu       sync.Mutex
	bytes    int // of the open calls
	byUser   map[string]int
	warnedAt time.Time
}

// BeforeSend returns a hook that signs with the Sender's secrets.
func (s *Sender) BeforeSend(cfg BeforeSendConfig, reg prometheus.Registerer) *BeforeSend {
	h := &BeforeSend{sender: s, transport: newTransport(limits.BeforeSendConnections), byUser: map[string]int{}}
	h.results = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "rookery_before_send_total", Help: "Messages submitted to the before-send hook, by result: allowed, rewritten, refused, failed, busy or throttled."}, []string{"result"})
	h.seconds = prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "rookery_before_send_seconds", Help: "Duration of calls to the before-send hook.", Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14)})
	reg.MustRegister(h.results, h.seconds)
	h.ctx, h.stop = context.WithCancel(context.Background())
	h.Update(cfg)
	return h
}

// Update replaces the configuration of later calls.
func (h *BeforeSend) Update(cfg BeforeSendConfig) {
	h.cfg.Store(&cfg)
	h.failures.Note(nil)
}

// Outage returns the last error while the hook keeps giving no verdict.
func (h *BeforeSend) Outage() error { return h.failures.Err() }

// Timeout implements review.Hook.
func (h *BeforeSend) Timeout() time.Duration {
	return cmp.Or(h.cfg.Load().Timeout, limits.BeforeSendTimeout)
}

// Ask implements review.Hook.
func (h *BeforeSend) Ask(user string, device uint32, m *nodepb.Send, done func(review.Verdict)) {
	if review.MayBeKey(user, m) {
		done(review.AsKey(user, m))
		return
	}
	size := limits.BeforeSendCall + m.SizeVT()
	h.mu.Lock()
	// A user's own flood is refused whatever OnFailure says, or it would be a way around the hook.
	refused, full := h.byUser[user]+size > limits.BeforeSendUserBytes || h.ctx.Err() != nil, h.bytes+size > limits.BeforeSendBytes
	if !refused && !full {
		h.charge(user, size)
		h.calls.Go(func() {
			v := h.judge(user, device, m)
			h.mu.Lock()
			h.charge(user, -size)
			h.mu.Unlock()
			done(v)
		})
	}
	h.mu.Unlock()
	switch {
	case refused:
		h.results.WithLabelValues("throttled").Inc()
		done(review.Verdict{Refusal: fault.Unchecked()})
	case full:
		done(h.failed("busy", errors.New("too many calls to the hook are in flight")))
	}
}

// charge needs mu.
func (h *BeforeSend) charge(user string, size int) {
	h.bytes += size
	if h.byUser[user] += size; h.byUser[user] == 0 {
		delete(h.byUser, user)
	}
}

// answer is the JSON of a response. An empty payload or reason counts as absent, because many
// encoders write the fields that a program has not set.
type answer struct {
	Allow   *bool  `json:"allow"`
	Payload []byte `json:"payload"`
	Reason  string `json:"reason"`
}

func (h *BeforeSend) judge(user string, device uint32, m *nodepb.Send) (v review.Verdict) {
	begin := time.Now()
	a, err := h.call(sending(user, device, m, begin))
	h.seconds.Observe(time.Since(begin).Seconds())
	result := "allowed"
	switch {
	case a.Allow != nil && !*a.Allow: // a refusal counts even if another field is malformed
		reason := strings.ToValidUTF8(a.Reason[:min(len(a.Reason), limits.BeforeSendReason)], "")
		result, v.Refusal = "refused", fault.New(fault.PermissionDenied, fault.ReasonSendRefused, "%s", cmp.Or(reason, "this message is not allowed"))
	case err != nil:
		return h.failed("failed", err)
	case len(a.Payload) == 0 || review.Encrypted(m) || bytes.Equal(a.Payload, m.GetPayload()):
	case len(a.Payload) > limits.Payload:
		return h.failed("failed", fmt.Errorf("the payload in the hook's response is too large: %d bytes", len(a.Payload)))
	default:
		result, v.Payload = "rewritten", a.Payload
	}
	h.results.WithLabelValues(result).Inc()
	h.failures.Note(nil)
	return v
}

func (h *BeforeSend) call(e envelope) (a answer, err error) {
	body, err := json.Marshal(e)
	if err != nil {
		return a, err
	}
	ctx, cancel := context.WithTimeout(h.ctx, h.Timeout())
	defer cancel()
	request, err := h.sender.request(ctx, h.cfg.Load().URL, job.EventPrefix+rand.Text(), body)
	if err != nil {
		return a, err
	}
	response, err := h.transport.RoundTrip(request)
	if err != nil {
		return a, callout.Redact(err)
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, limits.BeforeSendResponse))
	body = bytes.TrimPrefix(body, []byte(plaintext.BOM))
	var verdict struct{ Allow any } // decoding another type into a *bool would leave it false
	switch {
	case err != nil:
		return a, callout.Redact(err)
	case response.StatusCode/100 != 2:
		return a, fmt.Errorf("the hook responded with status %d", response.StatusCode)
	case string(bytes.TrimSpace(body)) == `{"allow":true}`: // nearly every answer, and decoding would grow the goroutine's stack
		return answer{}, nil
	case json.Unmarshal(body, &verdict) != nil || verdict.Allow != true && verdict.Allow != false:
		return a, errors.New(`the answer is not a JSON object with "allow": true or false`)
	}
	// The decoder's error is not returned, because it can quote a value from the response.
	if json.Unmarshal(body, &a) != nil {
		return a, errors.New(`in the hook's response, "payload" is not a base64 string, or "reason" is not a string`)
	}
	return a, nil
}

// failed returns the verdict of OnFailure.
func (h *BeforeSend) failed(result string, err error) review.Verdict {
	h.results.WithLabelValues(result).Inc()
	h.failures.Note(err)
	h.mu.Lock()
	warn := time.Since(h.warnedAt) > time.Minute
	if warn {
		h.warnedAt = time.Now()
	}
	h.mu.Unlock()
	if warn {
		h.sender.cfg.Log.Warn("the before-send hook gave no valid response; check the backend at before-send-url", "onFailure", h.cfg.Load().OnFailure, "err", err)
	}
	if h.cfg.Load().OnFailure == "allow" && h.ctx.Err() == nil {
		return review.Verdict{}
	}
	return review.Verdict{Refusal: fault.Unchecked()}
}

// Close ends the open calls, and waits for them.
func (h *BeforeSend) Close() {
	h.mu.Lock()
	h.stop()
	h.mu.Unlock()
	h.calls.Wait()
	h.transport.CloseIdleConnections()
}
