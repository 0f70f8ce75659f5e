package metarpc

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/limits"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// harness is a Client at node a, with a record of the nodes that it sends to.
type harness struct {
	*Client
	t     *testing.T
	leads bool
	hint  string // the leader, according to a's own replica of the meta group
	deaf  map[string]bool
	asked []string
	last  *controlpb.Request
	at    time.Time
}

func newHarness(t *testing.T) *harness {
	c := &harness{t: t, at: time.UnixMilli(1_700_000_000_000), deaf: map[string]bool{}}
	c.Client = New(Config{
		Self: "a", Now: c.at,
		Leads: func() bool { return c.leads }, Leader: func() string { return c.hint }, Others: func() []string { return []string{"b", "c"} },
		Send: func(to string, w *controlpb.Message) error {
			c.asked = append(c.asked, to)
			if c.deaf[to] {
				return errors.New("no link")
			}
			c.last = w.GetAsk()
			return nil
		},
		Handler: func(from string, _ *controlpb.Request, done func(*controlpb.Response)) {
			c.asked = append(c.asked, from)
			done(&controlpb.Response{Outcome: controlpb.Outcome_DONE})
		},
	})
	return c
}

// wait lets time pass, by tenths of a second.
func (c *harness) wait(d time.Duration) {
	for range d / retryDelay {
		c.at = c.at.Add(retryDelay)
		c.Tick(c.at)
	}
}

func (c *harness) says(from string, o controlpb.Outcome, leader string) {
	c.HandleResponse(from, &controlpb.Response{Number: c.last.GetNumber(), Outcome: o, Leader: leader, Code: "removed", Reason: "because"})
}

// put starts a request and returns where its result will be stored.
func (c *harness) put() *error {
	got := errUnansweredYet
	c.Call(&controlpb.Request{Body: &controlpb.Request_Rotate{Rotate: &controlpb.Empty{}}}, 5*time.Second, func(a *controlpb.Response, err error) {
		if !errors.Is(got, errUnansweredYet) {
			c.t.Error("answered twice")
		}
		got = ResponseError(a, err)
	})
	return &got
}

var errUnansweredYet = errors.New("no answer yet")

func (c *harness) expect(what string, got *error, want error, asked ...string) {
	c.t.Helper()
	if !errors.Is(*got, want) || (want == nil) != (*got == nil) {
		c.t.Errorf("%s: %v, want %v", what, *got, want)
	}
	if !slices.Equal(c.asked, asked) {
		c.t.Errorf("%s: asked %v, want %v", what, c.asked, asked)
	}
}

func TestRequestFindsTheLeader(t *testing.T) {
	t.Run("it is here", func(t *testing.T) {
		c := newHarness(t)
		c.leads = true
		c.expect("answer", c.put(), nil, "a")
	})
	t.Run("it is known", func(t *testing.T) {
		c := newHarness(t)
		c.hint = "c"
		q := c.put()
		c.says("c", controlpb.Outcome_DONE, "")
		c.expect("answer", q, nil, "c")
	})
	t.Run("another node knows it", func(t *testing.T) {
		c := newHarness(t)
		q := c.put()
		c.says("b", controlpb.Outcome_ELSEWHERE, "d")
		c.wait(retryDelay)
		c.says("d", controlpb.Outcome_REFUSED, "")
		c.expect("answer", q, control.ErrRemoved, "b", "d")
	})
	t.Run("no node knows it yet", func(t *testing.T) {
		c := newHarness(t)
		q := c.put()
		c.says("b", controlpb.Outcome_ELSEWHERE, "")
		c.wait(retryDelay)
		c.says("c", controlpb.Outcome_UNAVAILABLE, "")
		c.wait(retryDelay)
		c.says("b", controlpb.Outcome_DONE, "")
		c.expect("answer", q, nil, "b", "c", "b")
	})
	t.Run("two point at each other", func(t *testing.T) {
		c := newHarness(t)
		c.put()
		for range 10 {
			c.says("b", controlpb.Outcome_ELSEWHERE, "c")
			c.says("c", controlpb.Outcome_ELSEWHERE, "b")
			c.wait(retryDelay)
		}
		if len(c.asked) > 11 {
			t.Errorf("asked %d times in a second", len(c.asked))
		}
	})
}

// A request to an unresponsive node is retried there and at other nodes, and ends with
// an unknown outcome.
func TestRequestTimesOut(t *testing.T) {
	c := newHarness(t)
	q := c.put()
	c.wait(attemptTimeout)
	c.expect("after a while", q, errUnansweredYet, "b", "c")
	c.wait(5 * time.Second)
	c.expect("in the end", q, control.ErrUnknown, "b", "c", "b", "c", "b")
	c.says("b", controlpb.Outcome_DONE, "") // too late

	c = newHarness(t)
	c.deaf["b"], c.deaf["c"] = true, true
	q = c.put()
	c.wait(5 * time.Second)
	if !errors.Is(*q, control.ErrUnavailable) {
		t.Errorf("no node was reached: %v", *q)
	}
	if len(c.open) != 0 {
		t.Errorf("%d are kept", len(c.open))
	}
}

// A response to an earlier attempt counts, even after a retry at another node.
func TestLateResponse(t *testing.T) {
	c := newHarness(t)
	q := c.put()
	c.wait(attemptTimeout)
	c.says("b", controlpb.Outcome_DONE, "")
	c.expect("answer", q, nil, "b", "c")
	c.says("c", controlpb.Outcome_DONE, "")
}

func TestRequestsAreBounded(t *testing.T) {
	c := newHarness(t)
	for range limits.MetaRequests {
		c.put()
	}
	if q := c.put(); !errors.Is(*q, control.ErrUnavailable) {
		t.Errorf("one too many: %v", *q)
	}
}

// The status and the removal of dead gateways need every member's report, however many there are.
func TestSurveyOfALargeCluster(t *testing.T) {
	c := New(Config{Self: "a", Send: func(string, *controlpb.Message) error { return nil }, Leads: func() bool { return false }, Leader: func() string { return "b" }})
	for i := range 2 * limits.MetaRequests {
		done := func(_ *controlpb.Response, err error) {
			if err != nil {
				t.Fatalf("request %d: %v", i, err)
			}
		}
		c.CallNode(node(i), &controlpb.Request{}, time.Second, done)
		c.Call(&controlpb.Request{}, time.Second, done)
		c.HandleResponse("b", &controlpb.Response{Number: c.number, Outcome: controlpb.Outcome_DONE})
	}
}

// A refusal keeps its reason on the way to another node.
func TestRefusalsTravel(t *testing.T) {
	for _, r := range refusals {
		err := ResponseError(Response(fmt.Errorf("wrapped: %w", r.err)), nil)
		if !errors.Is(err, r.err) || err.Error() != "wrapped: "+r.err.Error() {
			t.Errorf("%v became %v", r.err, err)
		}
	}
	if err := ResponseError(Response(errors.New("new")), nil); err == nil || err.Error() != "new" {
		t.Errorf("became %v", err)
	}
	if err := ResponseError(Response(nil), nil); err != nil {
		t.Error(err)
	}
}

// A node with many peers asks all of them in the end, although one request has time for only a few.
func TestRequestsReachEveryNode(t *testing.T) {
	c := newHarness(t)
	others := []string{"b", "c", "d", "e", "f", "g", "h"}
	c.config.Others = func() []string { return others }
	c.put()
	c.wait(5 * time.Second)
	q := c.put()
	c.wait(attemptTimeout)
	c.says("h", controlpb.Outcome_DONE, "")
	c.expect("the second request", q, nil, others...)
	c.expect("the third", c.put(), errUnansweredYet, append(others, "b")...)
}
