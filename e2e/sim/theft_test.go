package sim

import (
	"fmt"
	"os"
	"testing"
	"testing/cryptotest"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/testing/tally"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Devices keep sending through nodes that have missed a change of leader, while they are shut out, or
// while their users link a second device.
func TestShutOut(t *testing.T) {
	counts := tally.Counts{}
	for seed := range seeds(t, seedCount(t)) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all")
		w.theme, w.shape.chaos = thefts, 25*second
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
		counts.Add(w.bounds.counts)
	}
	counts.Require(t, int(seedCount(t)), floorOfAnswers)
}

// theft follows a device that is shut out at some time. It stands in for the judge.
type theft struct {
	world    *world
	links    bool            // the request links another device, and shuts nobody out
	reported bool            // the request to shut it out has been made
	shutOut  bool            // the request has been answered
	before   map[string]bool // the ids that it sent until then
}

func (t *theft) over() bool { return t.shutOut || t.world.healed }

func (t *theft) see(e history.Event) {
	t.world.note(0, "%T %+v", e, e)
	switch e := e.(type) {
	case history.Sending:
		t.before[e.ID] = t.before[e.ID] || !t.shutOut
	case history.Sent:
		switch {
		case t.before[e.ID]:
		case !t.links:
			t.world.fault("%s sent %s after it was shut out, and that was accepted", e.Device, e.ID)
		case !t.world.copied[e.ID]:
			t.world.fault("%s sent %s after a second device was linked, and asked for no copy", e.Device, e.ID)
		}
	}
}

// planThefts adds users with one device each. They write to users who have blocked them, and so never have a full mailbox.
func (w *world) planThefts() {
	if w.theme != thefts {
		return
	}
	victims := []string{"victim1", "victim2", "victim3", "victim4"}
	for _, victim := range victims {
		w.enroll(victim)
	}
	var thieves []string
	for i := range 10 {
		thief := fmt.Sprintf("thief%d", i)
		thieves = append(thieves, thief)
		w.enroll(thief)
		for _, victim := range victims {
			w.ask(&nodepb.Ask{User: victim, Asker: victim, Device: 1, Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: thief, Blocked: true}}})
		}
	}

	ways := []*nodepb.ManageUser{
		{Body: &nodepb.ManageUser_Unlink{Unlink: 1}},
		{Body: &nodepb.ManageUser_Banned{Banned: true}},
		{Body: &nodepb.ManageUser_Delete{Delete: true}},
	}
	for i, thief := range thieves {
		d := newDevice(w, history.Device{User: thief, N: 1}, []string{victims[i%len(victims)]})
		d.stolen = &theft{world: w, before: map[string]bool{}}
		w.stolen = append(w.stolen, d)
		w.after(0, d.connect)
		ask := &nodepb.Ask{User: thief, Body: &nodepb.Ask_ManageUser{ManageUser: ways[i%len(ways)]}}
		if d.stolen.links = i >= 8; d.stolen.links {
			ask = linkDevice(thief)
		}
		w.after(w.between(2*second, w.shape.chaos-2*second), func() {
			w.moveOutOfReach(d)
			w.after(w.between(10*millisecond, 500*millisecond), func() {
				d.stolen.reported = true
				w.call(ask, func(a *nodepb.Answer) { // not_found is final too: an earlier attempt has succeeded
					w.note(0, "%s is shut out: %v", thief, a)
					d.stolen.shutOut = true
				})
			})
		})
	}
}

// moveOutOfReach hands a device's shard to another replica, and cuts that off from the device's node.
func (w *world) moveOutOfReach(d *device) {
	shard := w.shardOf(d.me.User)
	leader := w.leads(shard)
	if leader == nil || d.socket == nil || w.healed {
		return
	}
	gateway, group := d.socket.node, leader.shards[shard].group
	for _, to := range group.Status().Replicas {
		if n := w.named[to.Node]; n != leader && n != gateway {
			w.note(n.number, "is to lead shard %d, cut off from n%d", shard, gateway.number)
			leader.post(func() { _ = group.Transfer(to.Replica) })
			leader.lately.handed(shard, w.now)
			w.breakLink(gateway.number, n.number)
			if gateway != leader && !w.chance(3) {
				w.breakLink(gateway.number, leader.number) // so it does not hear that the term has ended
			}
			return
		}
	}
}

func (w *world) enroll(user string) {
	w.ask(&nodepb.Ask{User: user, Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: user, Password: "p"}}})
	w.ask(linkDevice(user))
}

// breakLink cuts two nodes off from each other, for longer than a new leader waits.
func (w *world) breakLink(a, b int) {
	w.net.isolate(a, b, true)
	w.after(6*second, func() {
		delete(w.net.cut, [2]int{a, b})
		delete(w.net.cut, [2]int{b, a})
	})
}
