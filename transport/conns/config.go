package conns

import (
	"crypto/fips140"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// Config configures the connections. A zero value means the default; most defaults are in
// package limits.
type Config struct {
	Echo     bool // enable the echo endpoint
	Portable bool // use the goroutine backend for every connection

	// Proxies are the networks whose connections must begin with a PROXY protocol header, which is
	// trusted. Headers from other addresses are not recognized.
	Proxies []netip.Prefix
	// TrustedProxies are the networks whose X-Forwarded-For and X-Forwarded-Proto are believed.
	TrustedProxies []netip.Prefix
	// Device returns a name for the holder of a valid token, and "" for any other. Such a client
	// is exempt from the limits of its address. Any goroutine may call it.
	Device func(token string) string

	// Limits for one peer.
	Message     int           // bytes of one message
	Greeting    int           // the same until Authenticated
	EchoMessage int           // the same on the echo endpoint
	Partial     time.Duration // from the first byte of a message to its last
	Heartbeat   time.Duration // until SetHeartbeat says otherwise
	Handshake   time.Duration // for writing the handshake response

	// Watermarks for one connection's unsent output, in bytes.
	PendingLow, PendingHigh, PendingMax int

	// Limits for all connections together.
	Unfinished int           // bytes of partial messages; the oldest are closed with 1013
	Unread     int           // bytes of unsent output; the longest waiting are closed with 4001
	Slow       time.Duration // a connection above PendingHigh that reads less than 16 KiB in this time is closed with 4001
	Linger     time.Duration // for the closing handshake

	// Admission limits.
	Conns           int // in total; 0 means no limit
	Unauthenticated int // of one address (of one /64 in IPv6)
	Handshakes      int // of one address, at once
	FailedAttempts  int // failure score that throttles an address; it decays in 32 s, and a refused request adds 1/16
	AcceptRate      int // new connections a second while the node is under load; the default rises with spare capacity
	Inbox           int // calls posted and not yet run

	Sweep   time.Duration // how often each connection's timers are checked; 250 ms
	Poll    poll.Config
	Clock   func() time.Time
	Log     *slog.Logger
	Metrics *Metrics
}

// DefaultConfig returns the numeric defaults.
func DefaultConfig() Config {
	c := Config{}.withDefaults()
	c.Clock, c.Log, c.Metrics = nil, nil, nil
	return c
}

func (c Config) withDefaults() Config {
	ints := []struct {
		field *int
		value int
	}{
		{&c.Message, limits.Message},
		{&c.Unfinished, limits.Unfinished},
		{&c.Unread, limits.Unread},
		{&c.EchoMessage, limits.EchoMessage},
		{&c.PendingLow, limits.PendingLow},
		{&c.PendingHigh, limits.PendingHigh},
		{&c.PendingMax, limits.PendingMax},
		{&c.Unauthenticated, limits.Unauthenticated},
		{&c.Handshakes, limits.Handshakes},
		{&c.FailedAttempts, limits.FailedAttempts},
		{&c.AcceptRate, limits.AcceptRate},
		{&c.Inbox, limits.LoopInbox},
	}
	for _, d := range ints {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
	if c.Greeting == 0 {
		c.Greeting = min(limits.Greeting, c.Message)
	}
	times := []struct {
		field *time.Duration
		value time.Duration
	}{
		{&c.Partial, limits.PartialTimeout},
		{&c.Heartbeat, limits.HeartbeatDefault},
		{&c.Handshake, limits.HandshakeTimeout},
		{&c.Slow, limits.SlowConsumer},
		{&c.Linger, limits.CloseLinger},
		{&c.Sweep, 250 * time.Millisecond},
	}
	for _, d := range times {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Log == nil {
		c.Log = slog.New(slog.NewTextHandler(io.Discard, nil))
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	return c
}

// Validate applies the defaults and reports every fault at once.
func (c Config) Validate() error {
	c = c.withDefaults()
	var errs []error
	fault := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf("conns: "+format, args...))
		}
	}
	fault(fips140.Enforced(), "GODEBUG=fips140=only forbids SHA-1, which the WebSocket handshake needs; use fips140=on")
	fault(c.Message < 1 || c.Message > 1<<30, "Message is %d bytes; it must be between 1 and 1 GiB", c.Message)
	fault(c.Message >= 1 && (c.Greeting < 1 || c.Greeting > c.Message), "Greeting is %d bytes; it must be between 1 and Message (%d)", c.Greeting, c.Message)
	fault(c.Unfinished < 1, "Unfinished is %d bytes; it must be positive", c.Unfinished)
	fault(c.Unread < 1, "Unread is %d bytes; it must be positive", c.Unread)
	fault(c.EchoMessage < 1 || c.EchoMessage > 1<<30, "EchoMessage is %d bytes; it must be between 1 and 1 GiB", c.EchoMessage)
	fault(c.PendingLow < 1 || c.PendingLow > c.PendingHigh || c.PendingHigh > c.PendingMax || c.PendingMax > 1<<30,
		"PendingLow, PendingHigh, PendingMax (%d, %d, %d) must be ascending, from 1 byte to 1 GiB", c.PendingLow, c.PendingHigh, c.PendingMax)
	fault(c.Conns < 0, "Conns is %d; it must not be negative", c.Conns)
	fault(c.Unauthenticated < 1, "Unauthenticated is %d; it must be positive", c.Unauthenticated)
	fault(c.Handshakes < 1, "Handshakes is %d; it must be positive", c.Handshakes)
	fault(c.FailedAttempts < 1, "FailedAttempts is %d; it must be positive", c.FailedAttempts)
	fault(c.AcceptRate < 1, "AcceptRate is %d; it must be positive", c.AcceptRate)
	fault(c.Inbox < 1, "Inbox is %d; it must be positive", c.Inbox)
	for _, t := range []struct {
		name  string
		value time.Duration
	}{
		{"Partial", c.Partial}, {"Heartbeat", c.Heartbeat}, {"Handshake", c.Handshake},
		{"Slow", c.Slow}, {"Linger", c.Linger}, {"Sweep", c.Sweep},
	} {
		fault(t.value < tickLength || t.value > 24*time.Hour, "%s is %v, not between %v and a day", t.name, t.value, tickLength)
	}
	return errors.Join(append(errs, c.Poll.Validate())...)
}

// ID names a connection. Zero is not valid, and poll.Slots says when one recurs.
type ID = poll.ID

// Opcode of a message: ws.Text or ws.Binary.
type Opcode = ws.Opcode

// Subprotocol is the encoding that the opening handshake agreed to.
type Subprotocol = ws.Subprotocol

// Info describes a connection's opening handshake.
type Info struct {
	Remote      netip.AddrPort // zero on a Unix socket
	Subprotocol Subprotocol
	Token       string // of the Authorization header; may be empty
}

// Handler receives connection events on the loop's goroutine, from Poll or Flush. It may call
// any method of Conns, and may also implement AuthenticationHandler, OverheadHandler and PongHandler.
type Handler interface {
	Opened(id ID, info Info)
	// Message delivers one complete message. data is valid only during the call, and the handler
	// may overwrite it.
	Message(id ID, op Opcode, data []byte)
	// Drained reports that unsent output has fallen back to PendingLow. A sender can rely on it if
	// more than twice PendingLow is pending, counting what it is about to send.
	Drained(id ID)
	// Closed is called exactly once for each Opened. The code is the peer's or ours, or 1006 if
	// the connection was lost.
	Closed(id ID, code uint16, err error)
}
