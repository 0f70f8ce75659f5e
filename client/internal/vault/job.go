package vault

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

const (
	// mostJobs bounds the requests that wait or whose results were not fetched.
	mostJobs = 64
	// resultKept is for a caller that has vanished, such as a tab that was closed.
	resultKept = time.Minute
	// mostTries is how often in a row a job lets another device write first.
	mostTries = 12

	keyWait    = 5 * time.Second  // for a data key from another device
	deviceWait = 20 * time.Second // for the list of the user's devices
	rateWait   = 15 * time.Second // for the server to accept a request
	statusWait = 8 * time.Second  // for the server, before Inspect reports what it last knew
)

// job is a Request, or without a ticket a save that became due.
type job struct {
	Request
	m      *Machine
	ticket string

	key       recoveryKey
	history   []*line
	upTo      uint64    // Save ends when the pending list is saved up to this seq
	answerBy  time.Time // of Inspect
	wasActive bool      // the device had a data key when the job was asked for

	running   bool
	abandoned bool // nobody waits for the result
	wrote     bool // a write of the header may have succeeded
	tries     int
	remote    remote
	wait      *wait
	result    Result
	doneAt    time.Time
}

// wait is a job's pause until a condition holds.
type wait struct {
	until time.Time
	ready func() bool
	then  func(ready bool)
}

// Start begins a request. The caller chooses the ticket, and must end it with Result or Cancel.
func (m *Machine) Start(ticket string, r Request) {
	j := &job{Request: r, m: m, ticket: ticket, upTo: m.pending.last, answerBy: m.now().Add(statusWait), wasActive: m.key() != nil}
	maps.DeleteFunc(m.results, func(_ string, j *job) bool { return m.now().Sub(j.doneAt) > resultKept })
	problem := j.parse()
	switch {
	case len(m.jobs)+len(m.results) >= mostJobs:
		return // Result says so
	case problem != nil:
		j.report(Result{Refusal: problem})
	case r.Action == Save && len(m.state.Keys) == 0:
		j.report(Result{})
	default:
		m.jobs = append(m.jobs, j)
	}
}

func (j *job) parse() *e2ee.Refusal {
	switch j.Action {
	case Recover:
		if j.key = parseRecoveryKey(j.Key); j.key == nil {
			return errMistyped
		}
	case Create:
		history, ok := linesToAdd(j.History)
		if !ok && j.History != "" {
			return errBadHistory
		}
		j.history, j.History = history, ""
		if j.key = parseRecoveryKey(cmp.Or(j.Key, NewKey())); j.key == nil {
			return errMistyped
		}
	}
	return nil
}

// Result returns the result of a request once, when it has one.
func (m *Machine) Result(ticket string) (r Result, done bool) {
	j := m.results[ticket]
	if j == nil {
		waits := slices.ContainsFunc(m.jobs, func(j *job) bool { return j.ticket == ticket })
		if waits {
			return Result{}, false
		}
		return Result{Refusal: unavailable("the call was interrupted, or too many are running")}, true
	}
	delete(m.results, ticket)
	if j.result.Key != "" {
		m.state.Unshown, m.changed = nil, true
	}
	return j.result, true
}

// Cancel tells the machine that nobody waits for a request any more.
func (m *Machine) Cancel(ticket string) {
	delete(m.results, ticket)
	m.jobs = slices.DeleteFunc(m.jobs, func(j *job) bool {
		j.abandoned = j.abandoned || j.ticket == ticket
		return j.abandoned && !j.running
	})
}

// runJobs takes every step that needs no answer, and returns when it must run again, or 0.
func (m *Machine) runJobs() (wake int64) {
	now := m.now()
	for {
		if len(m.jobs) == 0 {
			if wake = m.due(); wake == 0 || wake > now.UnixMilli() {
				return wake
			}
			m.jobs, wake = append(m.jobs, &job{m: m}), 0
		}
		j := m.jobs[0]
		if w := j.wait; !j.running {
			j.running = true
			if j.Action == Recover {
				clear(m.files.failed)
			}
			if j.Action != Inspect && (j.ticket != "" || m.active()) {
				m.device.Refresh() // the event of an unlinked device may still wait in the mailbox
			}
			j.begin()
		} else if w == nil {
			break
		} else if ready := w.ready(); ready || !now.Before(w.until) {
			j.wait = nil
			w.then(ready)
		} else {
			wake = w.until.UnixMilli() + 1
			break
		}
	}
	for _, j := range slices.Clone(m.jobs) {
		if j.Action != Inspect || j.abandoned {
			continue
		}
		if now.Before(j.answerBy) {
			wake = earliest(wake, j.answerBy.UnixMilli()+1)
			continue
		}
		j.report(Result{Status: m.status(unavailable("the server is slow to answer"))})
		if j.abandoned = true; !j.running {
			m.jobs = slices.DeleteFunc(m.jobs, func(other *job) bool { return other == j })
		}
	}
	return wake
}

func (j *job) await(d time.Duration, ready func() bool, then func(ready bool)) {
	j.wait = &wait{j.m.now().Add(d), ready, then}
}

// call makes a REST request. It waits out the device's rate limit, which refills within seconds.
func (j *job) call(c Call, then func(Answer)) {
	until := j.m.now().Add(rateWait)
	var answered func(Answer)
	answered = func(a Answer) {
		if a.Code != "rate_limited" || !j.m.now().Before(until) {
			then(a)
			return
		}
		j.await(time.Second, func() bool { return false }, func(bool) { j.m.call(c, answered) })
	}
	j.m.call(c, answered)
}

// awaitDevices goes on once the encryption knows the user's devices and its own approval, or fails the job.
func (j *job) awaitDevices(then func()) {
	known := func() bool {
		_, current := j.m.devices()
		return current && !j.m.device.Status().Wait
	}
	j.await(deviceWait, known, func(ready bool) {
		if ready {
			then()
		} else {
			j.fail(unavailable("the server does not list this account's devices"))
		}
	})
}

// begin starts the job, or starts it again.
func (j *job) begin() {
	switch j.Action {
	case Create:
		j.open(j.create)
	case Recover:
		j.fetch(j.recover)
	case Inspect:
		j.open(func() { j.finish(Result{Status: j.m.status(nil)}) })
	case Delete:
		j.open(j.delete)
	default:
		j.open(j.save)
	}
}

// retry begins again after a write that was refused or has no known outcome.
func (j *job) retry(problem *e2ee.Refusal) {
	if j.tries++; j.tries >= mostTries {
		j.fail(problem)
		return
	}
	j.begin()
}

func (j *job) fail(problem *e2ee.Refusal) {
	switch {
	case j.Action == Inspect:
		j.finish(Result{Status: j.m.status(problem)})
	case j.Action == Create && j.wrote:
		j.finish(Result{Refusal: refusal(problem.Reason, problem.Message+"; an earlier recovery key may no longer work, so try again")})
	default:
		j.finish(Result{Refusal: problem})
	}
}

func (j *job) finish(r Result) {
	m := j.m
	m.jobs = slices.DeleteFunc(m.jobs, func(other *job) bool { return other == j })
	m.files.trim(m.state.Manifest)
	if j.ticket == "" || j.Action == Save {
		m.saved(r.Refusal)
	}
	if !m.recording() {
		m.pending.removeUpTo(m.pending.last)
	}
	j.report(r)
}

func (j *job) report(r Result) {
	if j.ticket != "" && !j.abandoned {
		j.result, j.doneAt, j.history = r, j.m.now(), nil
		j.m.results[j.ticket], j.m.finished = j, true
	}
}
