package events

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Sessions receives stream events on the loop's goroutine.
type Sessions interface {
	// Opened requests a session. Its first event, or Close, begins the response.
	Opened(id uint64, hello Hello)
	// Drained reports that queued output has fallen back to Config.PendingLow.
	Drained(id uint64)
	// Closed is called once for everything Opened, with the close code that a WebSocket would have.
	Closed(id uint64, code uint16, reason string)
}

// Hello is an authenticated request for a stream.
type Hello struct {
	User      string
	Device    uint32
	Linked    uint64        // see session.Identity
	Expires   time.Time     // of the token; zero means never
	After     uint64        // the seq after which the stream begins, or 0
	Heartbeat time.Duration // as requested, or 0

	// Serve sets the following fields.
	From   netip.Addr
	Client string // the User-Agent
}

// Slots counts streams toward the node's connection limit.
type Slots interface {
	// AcquireSlot counts one more connection, or returns why it is refused.
	AcquireSlot() error
	ReleaseSlot()
	// SetUserTimeout closes a request's connection once sent data has been unacknowledged for d.
	// Zero restores the default.
	SetUserTimeout(r *http.Request, d time.Duration)
}

// Config configures Streams. A zero value means the default; most defaults are in package
// limits.
type Config struct {
	Sessions Sessions
	Slots    Slots
	// Post runs a function on the loop soon, or returns false if the loop is overloaded.
	Post func(func()) bool

	Streams, PerAddress    int
	PendingLow, PendingMax int           // bytes that wait for one stream
	Slow                   time.Duration // for the client to read 16 KiB, or all that is queued
	Linger                 time.Duration // from Close to the end
	Beginning              time.Duration // until the first event

	Log     *slog.Logger
	Metrics *Metrics
}

func (c Config) withDefaults() Config {
	for field, value := range map[*int]int{
		&c.Streams: limits.Streams, &c.PerAddress: limits.StreamsPerAddress,
		&c.PendingLow: limits.PendingLow, &c.PendingMax: limits.PendingMax,
	} {
		if *field == 0 {
			*field = value
		}
	}
	for field, value := range map[*time.Duration]time.Duration{
		&c.Slow: limits.SlowConsumer, &c.Linger: limits.CloseLinger, &c.Beginning: limits.AnswerTimeout,
	} {
		if *field == 0 {
			*field = value
		}
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

// Validate reports every fault at once, of the configuration with its defaults.
func (c Config) Validate() error {
	c = c.withDefaults()
	var errs []error
	fault := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf("events: "+format, args...))
		}
	}
	fault(c.Sessions == nil, "Sessions are missing")
	fault(c.Slots == nil, "Slots are missing")
	fault(c.Post == nil, "Post is missing")
	fault(c.Streams < 1, "Streams is %d", c.Streams)
	fault(c.PerAddress < 1, "PerAddress is %d", c.PerAddress)
	fault(c.PendingLow < 1 || c.PendingLow > c.PendingMax, "PendingLow, PendingMax (%d, %d) must be positive and ascending", c.PendingLow, c.PendingMax)
	fault(c.Slow <= 0, "Slow is %v", c.Slow)
	fault(c.Linger <= 0, "Linger is %v", c.Linger)
	fault(c.Beginning <= 0, "Beginning is %v", c.Beginning)
	return errors.Join(errs...)
}
