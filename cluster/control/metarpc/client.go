package metarpc

import (
	"errors"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/limits"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Timing of requests.
const (
	attemptTimeout = time.Second            // for one node's response
	retryDelay     = 100 * time.Millisecond // before a request is retried
)

// Config configures a Client. Every field is required.
type Config struct {
	// Self is this node's id, and Now the time at the start.
	Self string
	Now  time.Time
	// Send delivers a message to another node, once and in order while both run. An error
	// means that the message will never arrive.
	Send func(to string, w *controlpb.Message) error
	// Handler serves a request from any node, this one included. It calls done once,
	// perhaps before it returns, or never if the loop ends.
	Handler func(from string, ask *controlpb.Request, done func(*controlpb.Response))
	// Leads reports whether this node leads the meta group, and Leader returns the leader
	// that it knows. Others lists the nodes that may know the leader, in the order in
	// which to try them.
	Leads  func() bool
	Leader func() string
	Others func() []string
}

// Client sends requests to the meta group's leader, and passes incoming requests to
// Config.Handler. Every request is safe to repeat, so the Client retries it until it
// gets a response or times out. A node that does not lead responds with the leader
// that it knows. The Client belongs to the loop.
type Client struct {
	config Config // immutable

	now      time.Time
	number   uint64
	open     map[uint64]*request
	toLeader int // how many of open are for the leader
	// resume is where in Config.Others a new request starts. There may be more nodes than one
	// request has time to ask, so it continues after one that timed out.
	resume int
}

// New returns a Client with no open requests.
func New(config Config) *Client {
	return &Client{config: config, now: config.Now, open: map[uint64]*request{}}
}

// Now is the time of the last Tick.
func (c *Client) Now() time.Time { return c.now }

// request is a call that has no final response yet.
type request struct {
	ask       *controlpb.Request
	done      func(*controlpb.Response, error)
	only      string    // the target node; empty for the meta group's leader
	until     time.Time // deadline
	next      time.Time // time of the next attempt
	asked     string    // the node whose response is awaited, if any
	hint      string    // the leader that the last response named
	first     int       // Client.resume when it began
	turn      int       // position in Config.Others, from first
	uncertain bool      // an attempt ended with an unknown outcome
}

// Call sends a request to the meta group's leader. Done is called once, perhaps before
// Call returns. Its error, control.ErrUnavailable or control.ErrUnknown, means that no
// final response came.
func (c *Client) Call(ask *controlpb.Request, life time.Duration, done func(*controlpb.Response, error)) {
	c.put(&request{ask: ask, done: done, first: c.resume}, life)
}

// CallNode is like Call for a request that one given node serves.
func (c *Client) CallNode(node string, ask *controlpb.Request, life time.Duration, done func(*controlpb.Response, error)) {
	c.put(&request{ask: ask, done: done, only: node}, life)
}

func (c *Client) put(q *request, life time.Duration) {
	// A survey opens a request to every member, and must leave room for those to the leader.
	if q.only == "" && c.toLeader >= limits.MetaRequests || q.only != "" && len(c.open)-c.toLeader >= limits.NodeNumber {
		q.done(nil, control.ErrUnavailable)
		return
	}
	if q.only == "" {
		c.toLeader++
	}
	c.number++
	q.ask.Number = c.number
	q.until = c.now.Add(life)
	c.open[c.number] = q
	c.attempt(q)
}

func (c *Client) forget(number uint64) {
	if c.open[number].only == "" {
		c.toLeader--
	}
	delete(c.open, number)
}

// attempt sends the request once.
func (c *Client) attempt(q *request) {
	q.asked = c.target(q)
	q.hint = ""
	switch q.asked {
	case "":
		q.next = c.now.Add(retryDelay)
		return
	case c.config.Self:
		q.next = c.now.Add(q.until.Sub(c.now)) // a local request always gets a response
		number := q.ask.GetNumber()
		c.config.Handler(c.config.Self, q.ask, func(a *controlpb.Response) {
			a.Number = number
			c.HandleResponse(c.config.Self, a)
		})
		return
	}
	if err := c.config.Send(q.asked, &controlpb.Message{Body: &controlpb.Message_Ask{Ask: q.ask}}); err != nil {
		q.asked = ""
		q.next = c.now.Add(retryDelay)
		return
	}
	q.next = c.now.Add(attemptTimeout)
}

// target picks the node for the next attempt.
func (c *Client) target(q *request) string {
	if q.only != "" {
		return q.only
	}
	if c.config.Leads() {
		return c.config.Self
	}
	if q.hint != "" && q.hint != c.config.Self {
		return q.hint
	}
	if leader := c.config.Leader(); leader != "" && leader != c.config.Self && q.turn == 0 {
		q.turn++
		return leader
	}
	others := c.config.Others()
	if len(others) == 0 {
		return ""
	}
	q.turn++
	return others[(q.first+q.turn-1)%len(others)]
}

// HandleRequest serves a request from another node.
func (c *Client) HandleRequest(from string, ask *controlpb.Request) {
	c.config.Handler(from, ask, func(a *controlpb.Response) {
		a.Number = ask.GetNumber()
		_ = c.config.Send(from, &controlpb.Message{Body: &controlpb.Message_Answer{Answer: a}}) // the sender retries
	})
}

// HandleResponse takes a response. One to an earlier attempt counts as well.
func (c *Client) HandleResponse(from string, a *controlpb.Response) {
	q := c.open[a.GetNumber()]
	if q == nil || q.only != "" && q.only != from {
		return
	}
	switch a.GetOutcome() {
	case controlpb.Outcome_DONE, controlpb.Outcome_REFUSED:
		c.forget(a.GetNumber())
		if q.only == "" {
			c.resume = 0
		}
		q.done(a, nil)
		return
	case controlpb.Outcome_UNKNOWN:
		q.uncertain = true
	}
	if q.asked != from {
		return // a later attempt went to another node
	}
	q.asked = ""
	if hint := a.GetLeader(); hint != "" && hint != from && q.hint != hint {
		q.hint, q.next = hint, c.now // at the next tick, so two nodes that name each other cause no busy loop
		return
	}
	q.next = c.now.Add(retryDelay)
}

// Tick retries open requests and fails those past their deadline.
func (c *Client) Tick(now time.Time) {
	c.now = now
	numbers := make([]uint64, 0, len(c.open))
	for number := range c.open {
		numbers = append(numbers, number)
	}
	slices.Sort(numbers)
	for _, number := range numbers {
		q := c.open[number]
		switch {
		case q == nil:
		case !now.Before(q.until):
			c.forget(number)
			c.resume = max(c.resume, q.first+q.turn)
			err := control.ErrUnavailable
			if q.uncertain || q.asked != "" {
				err = control.ErrUnknown
			}
			q.done(nil, err)
		case !now.Before(q.next):
			q.uncertain = q.uncertain || q.asked != ""
			c.attempt(q)
		}
	}
}

// refusals maps the meta group's refusals to their codes on the wire. Append only.
var refusals = []struct {
	code string
	err  error
}{
	{"invite_unknown", control.ErrInviteUnknown}, {"invite_used", control.ErrInviteUsed}, {"invite_expired", control.ErrInviteExpired},
	{"too_many_invites", control.ErrTooMany}, {"removed", control.ErrRemoved}, {"stale", control.ErrStale}, {"numbers", control.ErrNumbers},
	{"no_member", control.ErrNoMember}, {"last_data", control.ErrLastData}, {"member", control.ErrMember},
	{"outdated", control.ErrOutdated}, {"level", control.ErrLevel},
	{"no_key", control.ErrNoKey}, {"key_in_use", control.ErrKeyInUse},
	{"no_api_key", control.ErrNoAPIKey}, {"too_many_api_keys", control.ErrTooManyAPIKeys},
	{"record", control.ErrRecord},
	{"settings", control.ErrSettings}, {"settings_changed", control.ErrSettingsChanged},
	{"public_key", control.ErrPublicKey}, {"lacking", control.ErrLacking},
}

// Response converts the result of an operation to a response.
func Response(err error) *controlpb.Response {
	switch {
	case err == nil:
		return &controlpb.Response{Outcome: controlpb.Outcome_DONE}
	case errors.Is(err, control.ErrUnavailable):
		return &controlpb.Response{Outcome: controlpb.Outcome_UNAVAILABLE}
	case errors.Is(err, control.ErrUnknown):
		return &controlpb.Response{Outcome: controlpb.Outcome_UNKNOWN}
	}
	a := &controlpb.Response{Outcome: controlpb.Outcome_REFUSED, Reason: err.Error()}
	for _, r := range refusals {
		if errors.Is(err, r.err) {
			a.Code = r.code
		}
	}
	return a
}

// Refusal is a final refusal that came in a response.
type Refusal struct {
	reason string
	err    error
}

func (r *Refusal) Error() string { return r.reason }
func (r *Refusal) Unwrap() error { return r.err }

// ResponseError returns the error of a call: err, or a *Refusal, or nil.
func ResponseError(a *controlpb.Response, err error) error {
	if err != nil || a.GetOutcome() == controlpb.Outcome_DONE {
		return err
	}
	r := &Refusal{reason: a.GetReason()}
	for _, known := range refusals {
		if known.code == a.GetCode() {
			r.err = known.err
		}
	}
	return r
}
