package metarpc

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Timing of admission.
const (
	admitTimeout     = 5 * time.Second
	admitRetryDelay  = 500 * time.Millisecond
	admitLogInterval = 10 * time.Second // between log lines about waiting
)

// NoLeader is why a node waits although its links work.
const NoLeader = "the meta group (group 0) has no reachable leader. Start a majority of the data nodes; `rookery ctl status` on a member lists the missing nodes"

// stage is the progress of admission, which a node goes through at each start:
//
//	starting    its own addresses are not known yet
//	requesting  it sends its description until the leader responds
//	admitted    it has a number and a view, and reports that it is ready
//	joined      the cluster knows that it is ready; back to admitted if marked lost
//	refused     permanently: the node stops
type stage uint8

const (
	starting stage = iota
	requesting
	admitted
	joined
	refused
)

func (s stage) String() string {
	return [...]string{"starting", "requesting", "admitted", "joined", "refused"}[s]
}

// Admission takes a node into its cluster. It belongs to the loop.
type Admission struct {
	// Obstacle says why a request got no response, with the details or nil. By default it says NoLeader.
	Obstacle func() (string, error)

	// Immutable.
	ask    func(ask *controlpb.Request, life time.Duration, done func(*controlpb.Response, error))
	take   func(v *control.View) error // receives the view from the admission response
	refuse func(error)
	log    *slog.Logger

	stage  stage
	self   control.Member
	busy   bool // a request is in flight
	next   time.Time
	now    time.Time
	logged time.Time // when waiting was last logged
	why    string    // the reason that was logged
}

// NewAdmission returns an Admission that sends its requests through c. It calls take
// with the view from the admission response, and refuse if the cluster permanently
// refuses the node.
func NewAdmission(c *Client, take func(*control.View) error, refuse func(error), log *slog.Logger) *Admission {
	return &Admission{Obstacle: func() (string, error) { return NoLeader, nil }, ask: c.Call, take: take, refuse: refuse, log: log}
}

// Begin starts requesting admission for self.
func (a *Admission) Begin(self control.Member) {
	a.self = self
	a.stage = requesting
}

// Granted reports whether the meta group has admitted this process. A view cannot tell, because a
// copy of the directory may count the same incarnation.
func (a *Admission) Granted() bool { return a.stage == admitted || a.stage == joined }

// Rejoin reports this node ready again after the cluster marked it lost.
func (a *Admission) Rejoin() {
	if a.stage == joined {
		a.stage = admitted
	}
}

// Tick sends the next request if one is due.
func (a *Admission) Tick(now time.Time) {
	a.now = now
	if a.busy || now.Before(a.next) {
		return
	}
	switch a.stage {
	case requesting:
		a.busy = true
		a.ask(&controlpb.Request{Body: &controlpb.Request_Admit{Admit: a.self.Proto()}}, admitTimeout, a.onAdmitted)
	case admitted:
		a.busy = true
		a.ask(&controlpb.Request{Body: &controlpb.Request_Ready{Ready: &controlpb.Empty{}}}, admitTimeout, a.onReady)
	case starting, joined, refused:
	}
}

// Complete describes this node again if the view lacks its limits, its key or its statements, as after
// an admission below feature.Oldest, or if its name must change. Call it after Tick.
// The view may be nil.
func (a *Admission) Complete(v *control.View) {
	if a.stage != joined || a.busy || a.now.Before(a.next) || v == nil {
		return
	}
	if v.Level < feature.Oldest {
		return // the leader would leave them out again
	}

	m, member := v.Node(a.self.Node)
	hasKey := a.self.PublicKey == nil || bytes.Equal(m.PublicKey, a.self.PublicKey)
	complete := hasKey && m.StatesAs(a.self) && m.Limits == a.self.Limits
	if !member || complete && m.Name == v.NameFor(m, a.self.Name) {
		return
	}

	a.busy = true
	a.ask(&controlpb.Request{Body: &controlpb.Request_Admit{Admit: a.self.Proto()}}, admitTimeout, func(*controlpb.Response, error) {
		a.busy, a.next = false, a.now.Add(admitRetryDelay) // the next view shows whether that has worked
	})
}

// onAdmitted handles the response to the admission request.
func (a *Admission) onAdmitted(answer *controlpb.Response, err error) {
	if a.failed(answer, err) {
		return
	}
	v, err := control.ViewOf(answer.GetView())
	if _, ok := v.Node(a.self.Node); err == nil && !ok {
		a.Wait("the node was removed right after its admission") // the next response is a refusal
		return
	}
	if err == nil {
		err = a.take(v)
	}
	if err != nil {
		a.Refuse(err)
		return
	}
	a.stage = admitted
	if m, _ := v.Node(a.self.Node); m.State != control.Joining && m.State != control.Lost {
		a.stage = joined
	}
	m, _ := v.Node(a.self.Node)
	a.log.Info("this node is a member of the cluster", "cluster", v.Cluster, "number", m.Number, "state", m.State)
}

// onReady handles the response to the report that the node is ready.
func (a *Admission) onReady(answer *controlpb.Response, err error) {
	if why := ResponseError(answer, err); errors.Is(why, control.ErrNoMember) || errors.Is(why, control.ErrRemoved) {
		// The node was removed meanwhile. The view shows that too, and decides when it stops.
		a.busy, a.stage = false, joined
		return
	}
	if a.failed(answer, err) {
		return
	}
	a.stage = joined
	a.log.Info("this node is ready in the cluster")
}

// failed handles an error or refusal, and reports whether there was one.
func (a *Admission) failed(answer *controlpb.Response, err error) bool {
	a.busy = false
	switch err := ResponseError(answer, err); {
	case err == nil:
		return false
	case errors.Is(err, control.ErrUnavailable), errors.Is(err, control.ErrUnknown):
		if why, err := a.Obstacle(); err != nil {
			a.Wait(why, "err", err)
		} else {
			a.Wait(why)
		}
	default:
		a.Refuse(err)
	}
	return true
}

// Refuse ends the admission permanently.
func (a *Admission) Refuse(err error) {
	a.stage = refused
	a.refuse(fmt.Errorf("the cluster refuses this node: %w", err))
}

// Why returns the last reason for waiting.
func (a *Admission) Why() string { return cmp.Or(a.why, "it has just started") }

// Wait delays the next request and logs why, with any further log attributes, at a
// limited rate.
func (a *Admission) Wait(why string, attrs ...any) {
	a.next = a.now.Add(admitRetryDelay)
	if why == a.why && a.now.Sub(a.logged) < admitLogInterval {
		return
	}
	a.why, a.logged = why, a.now
	a.log.Info("waiting to join the cluster", append([]any{"stage", a.stage, "why", why}, attrs...)...)
}
