//go:build linux

package traffic

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Director runs simulated clients, called phones, while a test kills and restarts the server. It checks what the phones
// observe.
type Director struct {
	// OnlyCrashes declares that no client connection outlives a leader in this test. If it is false, the checker allows
	// a first send to be answered as a duplicate, because a gateway may have repeated the send.
	OnlyCrashes bool

	T       *testing.T
	Server  *harness.Server
	RNG     *rand.Rand
	Phones  []*Phone
	REST    []*RESTPhone
	Owner   *GroupOwner // nil without a group
	Devices []history.Device
	Seen    history.Recorder
	Judged  *history.Checker // once the cast is complete
	heard   int              // events that it has heard

	uploader *uploader // nil without media
	claimers []*claimer

	Checkpoints int // number of server runs in which the test observed a checkpoint

	Count Counters
	told  atomic.Int64
}

// Cast registers users and links their devices.
func (d *Director) Cast(users, devices int) {
	var names []string
	for i := range users {
		names = append(names, fmt.Sprintf("user%d", i))
	}
	for i, user := range names {
		d.Post("/v1/users", map[string]any{"user": user, "name": user, "password": harness.Password})
		peers := append(append([]string{}, names[:i]...), names[i+1:]...)
		for n := range devices {
			me, token := d.link(user, fmt.Sprint(n))
			p := newPhone(d.Server, me, token, peers, d.RNG.Uint64(), &d.Seen, &d.Count)
			p.problem = d.problem
			d.Phones = append(d.Phones, p)
		}
	}
}

// link a device.
func (d *Director) link(user, name string) (me history.Device, token string) {
	d.T.Helper()
	var login struct {
		Device uint32 `json:"device"`
		Token  string `json:"token"`
	}
	answer := d.Post("/v1/devices", map[string]any{"user": user, "password": harness.Password, "deviceName": name})
	if err := json.Unmarshal(answer, &login); err != nil {
		d.T.Fatal(err)
	}
	me = history.Device{User: user, N: login.Device}
	d.Devices = append(d.Devices, me)
	return me, login.Token
}

// CastListeners gives every user an additional device without a WebSocket. These devices alternate between an event stream and
// long polling.
func (d *Director) CastListeners() {
	for i, p := range slices.Clone(d.Phones) {
		if p.Me.N != 1 {
			continue
		}
		me, token := d.link(p.Me.User, "listener")
		r := newRestPhone(d.Server, me, token, listening(i/2%2), p.peers, d.RNG.Uint64(), &d.Seen, &d.Count)
		r.problem = d.problem
		d.REST = append(d.REST, r)
	}
}

// problem fails the test because a phone has received something invalid. Only the first 12 problems are logged.
func (d *Director) problem(format string, args ...any) {
	if n := d.told.Add(1); n <= 12 {
		d.T.Errorf(format, args...)
	} else {
		d.T.Fail()
	}
}

// Post makes a REST call that must succeed, and returns the body.
func (d *Director) Post(path string, body any) []byte {
	d.T.Helper()
	response, err := http.Post(d.Server.URL(path), "application/json", bytes.NewBufferString(harness.JSON(body)))
	if err != nil {
		d.T.Fatal(err)
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusCreated {
		d.T.Fatalf("POST %s: %s %s %v", path, response.Status, answer, err)
	}
	return answer
}

// Action starts the phones, and returns a function that stops them.
func (d *Director) Action() (stop func()) {
	ctx, cancel := context.WithCancel(d.T.Context())
	var running sync.WaitGroup
	for _, p := range d.Phones {
		running.Go(func() { p.Run(ctx) })
	}
	for _, p := range d.REST {
		running.Go(func() { p.Run(ctx) })
	}
	if d.Owner != nil {
		running.Go(func() { d.Owner.run(ctx) })
	}
	if d.uploader != nil {
		running.Go(func() { d.uploader.run(ctx) })
	}
	for _, c := range d.claimers {
		running.Go(func() { c.run(ctx) })
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	d.T.Cleanup(stop)
	return stop
}

// Await waits until a counter reaches n.
func (d *Director) Await(what string, counter *atomic.Int64, n int64) {
	d.T.Helper()
	harness.Eventually(d.T, fmt.Sprintf("%d %s", n, what), func() error {
		if got := counter.Load(); got < n {
			return fmt.Errorf("%d so far", got)
		}
		return nil
	})
}

// Settle tells the clients to finish, and waits until they are idle and every message is delivered. It gives up after
// WaitTimeout without a new event, or after ten times WaitTimeout in total. The long limit is for busy machines, where
// a device without a WebSocket is slow to catch up with its unacked entries.
func (d *Director) Settle() {
	d.T.Helper()
	for _, p := range d.Phones {
		p.settle()
	}
	for _, p := range d.REST {
		p.settle()
	}
	if d.Owner != nil {
		d.Owner.settling.Store(true)
	}
	for _, c := range d.claimers {
		c.settling.Store(true)
	}
	deadline, quiet := time.NewTimer(10*harness.WaitTimeout), time.NewTimer(harness.WaitTimeout)
	defer deadline.Stop()
	defer quiet.Stop()
	look := time.NewTicker(300 * time.Millisecond)
	defer look.Stop()
	events := 0
	// A phone at rest is idle: it sends nothing until it receives something, and then it is no longer at rest. So if
	// all phones are at rest both before and after the call to missing, no new send can have made its result stale.
	for !d.atRest() || len(d.missing()) > 0 || !d.atRest() {
		if n := len(d.Seen.Events()); n > events {
			events = n
			quiet.Reset(harness.WaitTimeout)
		}
		select {
		case <-look.C:
		case <-quiet.C:
			return // the judge says what is missing
		case <-deadline.C:
			return
		}
	}
}

func (d *Director) atRest() bool {
	return (d.Owner == nil || d.Owner.rested.Load()) &&
		!slices.ContainsFunc(d.Phones, func(p *Phone) bool { return !p.rested.Load() }) &&
		!slices.ContainsFunc(d.REST, func(p *RESTPhone) bool { return !p.rested.Load() })
}

// broken passes the new events to the checker, and returns all guarantee violations found so far.
func (d *Director) broken() []error {
	if d.Judged == nil {
		d.Judged = history.NewChecker(d.Devices)
		d.Judged.AllowMisdated(func(millis uint64) bool { return millis > uint64(time.Now().Add(time.Hour).UnixMilli()) })
		if !d.OnlyCrashes {
			d.Judged.AllowRepeats()
		}
	}
	events := d.Seen.Events()
	faults := d.Judged.Check(events[d.heard:])
	d.heard = len(events)
	return faults
}

// missing returns the violations of guarantees, including anything still undelivered. It assumes that all phones are at
// rest.
func (d *Director) missing() []error {
	d.broken()
	return d.Judged.CheckAtRest()
}

// Judge fails the test if a guarantee is violated.
func (d *Director) Judge(when string) {
	d.T.Helper()
	d.sentence(when, d.broken())
}

// JudgeAtRest ends the test if a guarantee is violated or anything is still undelivered. Call it after Settle.
func (d *Director) JudgeAtRest() {
	d.T.Helper()
	d.sentence("at rest", d.missing())
	d.T.Logf("the checks so far:%v", d.Judged.Counts())
}

// sentence ends the test if there are faults, and writes the event history to a file.
func (d *Director) sentence(when string, faults []error) {
	d.T.Helper()
	if len(faults) == 0 {
		return
	}
	for i, fault := range faults {
		if i == 20 {
			d.T.Errorf("... and %d more", len(faults)-i)
			break
		}
		d.T.Errorf("%s: %v", when, fault)
	}
	path := filepath.Join(os.TempDir(), "rookery-history.txt")
	if dir := os.Getenv("E2E_LOGS"); dir != "" {
		path = filepath.Join(dir, "history.txt")
	}
	if file, err := os.Create(path); err == nil {
		defer file.Close()
		if err := history.Write(file, d.Seen.Events()); err == nil {
			d.T.Logf("the history stands in %s", path)
		}
	}
	d.T.FailNow()
}

// CastOn lets each phone connect to any node of the cluster.
func (d *Director) CastOn(c *harness.Cluster) {
	var urls []string
	for _, s := range c.Nodes {
		urls = append(urls, s.WS())
	}
	for _, p := range d.Phones {
		p.URLs = urls
	}
}

// TalkUntil keeps the phones sending until the condition holds.
func (d *Director) TalkUntil(what string, is func() bool) {
	d.T.Helper()
	harness.Eventually(d.T, what, func() error {
		for _, p := range d.Phones {
			p.More(1)
		}
		if !is() {
			return errors.New("not yet")
		}
		return nil
	})
}

// Status returns the status of a GET, or 0 if the server does not answer.
func (d *Director) Status(path string) int {
	response, err := http.Get(d.Server.URL(path))
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

// TalkOn has every phone send, and waits until the first messages are accepted.
func (d *Director) TalkOn() {
	d.T.Helper()
	sents := d.Count.Sents.Load()
	for _, p := range d.Phones {
		p.More(2 + d.RNG.IntN(12))
	}
	d.Await("sents", &d.Count.Sents, sents+1+d.RNG.Int64N(int64(len(d.Phones))))
}

// JudgeKept checks the stored history of every direct chat. It also checks the group's history, as read by the group's owner.
func (d *Director) JudgeKept() {
	d.T.Helper()
	d.Server.Set("rate-requests", "100000/100000")
	for _, p := range d.Phones {
		c := d.Server.Client(p.token)
		for _, peer := range p.peers {
			if p.Me.N != 1 || history.IsGroup(peer) && p.Me != d.Owner.me {
				continue
			}
			harness.Eventually(d.T, "history is complete", func() error {
				kept, err := harness.ReadKept(d.T, c, peer)
				if err != nil {
					return err
				}
				return errors.Join(d.Judged.CheckKept(p.Me.User, peer, kept)...)
			})
		}
	}
}
