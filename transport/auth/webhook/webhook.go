// Package webhook asks the operator's service whether a user may register. The request is one JSON
// POST, signed as the Standard Webhooks specification describes (webhook-id, webhook-timestamp,
// webhook-signature: v1, HMAC-SHA256), so the service can verify it with any library for that
// standard.
//
// The response is {"allow":true} or {"allow":false,"message":"..."}. Anything else, including a
// timeout, is ErrUnavailable: the user is not registered and may retry.
package webhook

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/strictjson"
	"github.com/rookery-im/rookery/outbound/callout"
	"github.com/rookery-im/rookery/outbound/signing"
	"github.com/rookery-im/rookery/outbound/streak"
)

// Bounds of a call and of its answer.
const (
	DefaultTimeout = 3 * time.Second
	defaultAtOnce  = 32
	answerMax      = 4 << 10
	messageMax     = 256 // bytes of the message shown to the client
)

// ErrUnavailable: the service gave no valid response.
var ErrUnavailable = errors.New("the registration service gave no usable answer")

// ErrBusy: too many requests are open, so this one was not sent. It wraps ErrUnavailable.
var ErrBusy = fmt.Errorf("%w: too many registrations at once", ErrUnavailable)

// Config of a Webhook.
type Config struct {
	// URL that is asked: https, or http to a loopback address.
	URL string
	// Secrets returns the current signing secrets. It must not wait.
	Secrets func() signing.Secrets
	// Timeout of a request; DefaultTimeout if zero.
	Timeout time.Duration
	// AtOnce bounds concurrent requests; 32 if zero.
	AtOnce  int
	Now     func() time.Time // time.Now if nil
	Metrics *Metrics
}

func (c *Config) fill() {
	if c.Timeout == 0 {
		c.Timeout = DefaultTimeout
	}
	if c.AtOnce == 0 {
		c.AtOnce = defaultAtOnce
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
}

// Validate reports every fault of the configuration.
func (c Config) Validate() error {
	var faults []error
	if _, err := callout.Parse(c.URL); err != nil {
		faults = append(faults, fmt.Errorf("webhook: URL: %w", err))
	}
	if c.Secrets == nil {
		faults = append(faults, errors.New("webhook: Secrets is nil"))
	}
	if c.Timeout < 0 || c.AtOnce < 0 {
		faults = append(faults, fmt.Errorf("webhook: Timeout %v or AtOnce %d is negative", c.Timeout, c.AtOnce))
	}
	return errors.Join(faults...)
}

// Registration is what the service is asked about. It holds no password.
type Registration struct {
	User string `json:"user"`
	Name string `json:"name,omitempty"`
	// Proof is an opaque value from the client for the service to check.
	Proof string `json:"proof,omitempty"`
	// Address the client comes from, as far as it is known.
	Address string `json:"address,omitempty"`
	// Taken means that the user id already exists. The response then decides only whether the
	// client learns that.
	Taken bool `json:"taken"`
}

// Verdict of the service.
type Verdict struct {
	Allow bool
	// Message to the client where it is refused: one line, bounded, printable.
	Message string
}

// Webhook calls the service. It is safe for concurrent use and starts no goroutine.
type Webhook struct {
	// immutable
	cfg    Config
	url    string
	client *http.Client
	places chan struct{}

	failures streak.Failures
}

// New makes a Webhook.
func New(cfg Config) (*Webhook, error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	u, err := callout.Parse(cfg.URL)
	if err != nil {
		return nil, err
	}
	return &Webhook{
		cfg: cfg, url: u.String(), places: make(chan struct{}, cfg.AtOnce),
		client: newClient(u, cfg.Timeout),
	}, nil
}

func newClient(u *url.URL, timeout time.Duration) *http.Client {
	return callout.Client(u, timeout, callout.RefuseRedirects)
}

// Try checks that requests would reach a service at the address.
func Try(ctx context.Context, address string) error {
	u, err := callout.Parse(address)
	if err != nil {
		return err
	}
	return callout.Try(ctx, address, newClient(u, DefaultTimeout).Do)
}

// Ask sends one request. The error wraps ErrUnavailable; its text is meant for the log and holds no
// registration data.
func (w *Webhook) Ask(ctx context.Context, r Registration) (Verdict, error) {
	select {
	case w.places <- struct{}{}:
		defer func() { <-w.places }()
	default:
		w.cfg.Metrics.asked.WithLabelValues("busy").Inc()
		return Verdict{}, ErrBusy
	}
	begin := time.Now()
	verdict, err := w.ask(ctx, r)
	w.cfg.Metrics.seconds.Observe(time.Since(begin).Seconds())
	if ctx.Err() == nil { // or else the client has left
		w.failures.Note(err)
	}
	switch {
	case err != nil:
		w.cfg.Metrics.asked.WithLabelValues("unavailable").Inc()
		return Verdict{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	case verdict.Allow:
		w.cfg.Metrics.asked.WithLabelValues("allowed").Inc()
	default:
		w.cfg.Metrics.asked.WithLabelValues("refused").Inc()
	}
	return verdict, nil
}

// Outage returns the last error while the service keeps giving no verdict.
func (w *Webhook) Outage() error { return w.failures.Err() }

func (w *Webhook) ask(ctx context.Context, r Registration) (Verdict, error) {
	request, err := w.request(ctx, r)
	if err != nil {
		return Verdict{}, err
	}
	response, body, err := callout.Do(w.client, request, answerMax)
	if err != nil {
		return Verdict{}, err
	}
	if response.StatusCode < 200 || response.StatusCode > 299 {
		return Verdict{}, fmt.Errorf("status %d", response.StatusCode)
	}
	return parse(body)
}

func (w *Webhook) request(ctx context.Context, r Registration) (*http.Request, error) {
	keys := w.cfg.Secrets()
	body, err := json.Marshal(r)
	if err != nil {
		return nil, errors.New("cannot encode the request")
	}
	request, err := callout.NewPost(ctx, w.url, body)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json")
	keys.Sign(request.Header, id(keys[0], r), w.cfg.Now(), body)
	return request, nil
}

// id is the same for the same registration, so that the service can deduplicate retries. It reveals
// nothing about the registration.
func id(key []byte, r Registration) string {
	h := hmac.New(sha256.New, key)
	io.WriteString(h, "registration") //nolint:errcheck // a hash never fails
	for _, part := range []string{r.User, r.Name, r.Proof} {
		h.Write(binary.BigEndian.AppendUint32(nil, uint32(len(part))))
		h.Write([]byte(part))
	}
	return "msg_" + base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:16])
}

// parse reads a response and ignores unknown members.
func parse(body []byte) (Verdict, error) {
	body, err := plaintext.Decode(body)
	if err != nil {
		return Verdict{}, fmt.Errorf("the response %w", err)
	}
	members, err := strictjson.Object(body)
	if errors.Is(err, strictjson.ErrSyntax) {
		return Verdict{}, fmt.Errorf("the response is not a JSON object: %w", err)
	} else if err != nil {
		return Verdict{}, errors.New("the response is not a JSON object")
	}
	var v Verdict
	decided := false
	for _, m := range members {
		switch m.Name {
		case "allow":
			if string(m.Value) != "true" && string(m.Value) != "false" {
				return Verdict{}, errors.New("the response's allow field is neither true nor false")
			}
			v.Allow, decided = string(m.Value) == "true", true
		case "message":
			if json.Unmarshal(m.Value, &v.Message) != nil {
				return Verdict{}, errors.New("the response's message field is not a string")
			}
			v.Message = shown(v.Message)
		}
	}
	if !decided {
		return Verdict{}, errors.New("the response has no allow field")
	}
	return v, nil
}

// shown makes a message safe to display: one line of printable characters. Control and
// text-direction characters become spaces.
func shown(message string) string {
	message = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == unicode.ReplacementChar {
			return ' '
		}
		return r
	}, message)
	message = strings.Join(strings.Fields(message), " ")
	if len(message) <= messageMax {
		return message
	}
	const dots = "..."
	cut := messageMax - len(dots)
	for !utf8.RuneStart(message[cut]) {
		cut--
	}
	return message[:cut] + dots
}
