package sim

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// All nodes are rolled back together, repeatedly, to the same disk snapshot. A device with a cursor from before a rollback
// must receive every later message. If a rollback has undone an account or a device, its token must not give access to an
// account or device that is created later. The test also covers a user id that has passed to a second account, and nodes
// that have once run with their clocks ahead.
func TestReturnToASnapshot(t *testing.T) {
	for name, before := range map[string]func(*rollback){
		"plain": (*rollback).talk, "second owner": (*rollback).replaceBob, "clock ahead": (*rollback).startAhead,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range seeds(t, max(4, seedCount(t)/4)) {
				cryptotest.SetGlobalRandom(t, seed)
				w := newWorld(seed, os.Getenv("SIM_TRACE") == "all", func(s *shape) {
					s.nodes, s.mailbox = []int{1, s.nodes}[seed%2], limits.MailboxEntries // Bob does not ack while Alice writes
				})
				(&rollback{world: w, device: 1}).run(before)
				for _, n := range w.nodes[1:] {
					n.system.Close()
				}
				if len(w.faults) > 0 {
					t.Fatalf("seed %d: %v", seed, w.faults)
				}
			}
		})
	}
}

// rollback is what the clients remember. Bob polls, and Alice writes to him.
type rollback struct {
	*world
	device uint32 // the number of Bob's device
	cursor uint64
	undone []*nodepb.Ask // requests with the tokens of devices that are undone
}

func (r *rollback) run(beforeSnapshot func(*rollback)) {
	for _, n := range r.nodes[1:] {
		n.start()
	}
	r.enroll("alice")
	r.enroll("bob")
	beforeSnapshot(r)
	putBack := r.takeSnapshot()
	for range 3 {
		r.talk()
		r.ask(&nodepb.Ask{User: "carol", Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: "carol", Password: "p"}}})
		tokens := []*nodepb.Ask{r.link("carol"), r.link("alice")}
		for _, ask := range r.undone {
			if a := r.answer(ask); a.GetFault().GetCode() != string(fault.Unauthenticated) {
				r.fault("the token of %s's undone device %d got %v", ask.GetUser(), ask.GetDevice(), a)
			}
		}
		r.undone = append(r.undone, tokens...)
		putBack()
	}
}

// replaceBob restarts the nodes, which raises the sequence numbers of Bob's account. It then deletes the account, and
// registers a new account with the same user id.
func (r *rollback) replaceBob() {
	r.after(30*second, func() {})
	r.until(30*second, nil)
	r.whileOff(func() {})
	r.talk()
	r.ask(&nodepb.Ask{User: "bob", Asker: "bob", Device: 1, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{Password: "p"}}})
	r.ask(&nodepb.Ask{User: "bob", Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: "bob", Password: "p"}}})
	r.device, r.cursor = r.link("bob").GetDevice(), 0
	r.talk()
}

// startAhead runs the nodes once with their clocks 30 minutes ahead.
func (r *rollback) startAhead() {
	shift := func(by time.Duration) {
		r.whileOff(func() {
			for _, n := range r.nodes[1:] {
				n.skew += by.Milliseconds()
			}
		})
	}
	shift(30 * time.Minute)
	r.talk()
	shift(-30 * time.Minute)
}

func (r *rollback) answer(ask *nodepb.Ask) (answer *nodepb.Answer) {
	r.call(ask, func(a *nodepb.Answer) { answer = a })
	if !r.until(60*second, func() bool { return answer != nil }) {
		r.fault("no answer to %v", ask)
	}
	return answer
}

// link links a device, and returns a request that its token makes.
func (r *rollback) link(user string) *nodepb.Ask {
	linked, ask := r.answer(linkDevice(user)).GetLinked(), getDevices(user)
	ask.Device, ask.Linked = linked.GetDevice(), linked.GetTime()
	r.ask(ask)
	return ask
}

// talk sends some messages, which Bob must get. He repeats his last ack before the first, or after the last.
func (r *rollback) talk() {
	byBob := func(ask *nodepb.Ask) *nodepb.Answer {
		ask.User, ask.Asker, ask.Device = "bob", "bob", r.device
		a := r.answer(ask)
		if a.GetFault() != nil {
			r.fault("%v: %v", ask, a)
		}
		return a
	}
	ack := func() { byBob(&nodepb.Ask{Body: &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: r.cursor}}}) }
	if r.chance(2) {
		ack()
	}

	var sent, got []string
	for range 1 + r.random.IntN(8) {
		id, text := uuid.MustParse(r.newID()), fmt.Sprint("at ", r.now)
		send := &nodepb.Send{Origin: &nodepb.Origin{User: "alice", Device: 1}, To: "bob", Id: id[:], Payload: []byte(text)}
		r.ask(&nodepb.Ask{User: "bob", Asker: "alice", Device: 1, Body: &nodepb.Ask_Send{Send: send}})
		sent = append(sent, text)
	}

	ack()
	for _, e := range byBob(&nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{After: r.cursor, Limit: 100}}}).GetPage().GetEntries() {
		got, r.cursor = append(got, string(e.GetMessage().GetPayload())), e.GetSeq()
	}
	if !slices.Equal(got, sent) {
		r.fault("bob got %q of %q", got, sent)
	}
}

// takeSnapshot copies the disks as a power cut leaves them. The function that it returns puts the copies back,
// with what the fence knew then.
func (w *world) takeSnapshot() (putBack func()) {
	var steps []func()
	w.whileOff(func() {
		for _, n := range w.nodes[1:] {
			disk, rows, kept, ahead := n.disk.Clone(w.seed), n.rows.copied(), n.kept, maps.Clone(n.ahead)
			steps = append(steps, func() { n.disk, n.rows, n.kept, n.ahead = disk.Clone(w.seed), rows.copied(), kept, maps.Clone(ahead) })
		}
		charter := w.fence.charter
		newest, views := charter.newest, maps.Clone(charter.views)
		steps = append(steps, func() { charter.newest, charter.views = newest, maps.Clone(views) })
		for id, group := range w.fence.groups {
			then := group.clone()
			steps = append(steps, func() { w.fence.groups[id] = then.clone() })
		}
	})
	return func() {
		w.whileOff(func() {
			for _, step := range steps {
				step()
			}
		})
	}
}

// whileOff cuts the power of all nodes, does something, and starts them when nothing is left on the network.
func (w *world) whileOff(do func()) {
	for _, n := range w.nodes[1:] {
		n.crash(powerCut)
	}
	do()
	w.after(5*second, func() {})
	w.until(5*second, nil)
	for _, n := range w.nodes[1:] {
		n.start()
	}
}

func (a *agreed) clone() *agreed {
	c := *a
	c.leaders, c.entries, c.rows, c.ever = maps.Clone(a.leaders), maps.Clone(a.entries), maps.Clone(a.rows), maps.Clone(a.ever)
	c.configs = slices.Clone(a.configs)
	return &c
}
