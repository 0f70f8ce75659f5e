package sim

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// lurker is a user who has no direct conversations and seldom sends, so that its actor
// hibernates while its groups go on.
const lurker = "lurker"

// populate registers the users, links their devices and creates their groups, before any fault.
func (w *world) populate() bool {
	var users []string
	for i := range w.shape.users {
		users = append(users, fmt.Sprintf("user%d", i))
	}
	everyone := append(slices.Clone(users), lurker)
	var all []history.Device
	for i, user := range everyone {
		if !w.ask(&nodepb.Ask{User: user, Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: user, Password: "p"}}}) {
			return false
		}
		for n := 1; n <= 1+w.random.IntN(w.shape.devices); n++ {
			if !w.ask(&nodepb.Ask{User: user, Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Name: "d", Password: "p"}}}) {
				return false
			}
			me := history.Device{User: user, N: uint32(n)}
			all = append(all, me)
			var peers []string
			for j, peer := range users {
				if j != i && user != lurker {
					peers = append(peers, peer)
				}
			}
			w.devices = append(w.devices, newDevice(w, me, peers))
		}
		if !w.ask(getDevices(user)) {
			return false
		}
	}
	w.judge = history.NewChecker(all)
	w.judge.WatchClocks(w.shardOf)
	w.judge.AllowRepeatsOf(func(id string) bool { return w.passedOn[id] > 1 })
	if w.shape.mailbox < limits.MailboxEntries {
		w.judge.AllowDrops()
	}
	return w.createChats(everyone)
}

func getDevices(user string) *nodepb.Ask {
	return &nodepb.Ask{User: user, Asker: user, Device: 1, Body: &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}}
}

// ask runs the world until a request is answered, and reports whether it succeeded.
func (w *world) ask(ask *nodepb.Ask) bool {
	var answer *nodepb.Answer
	w.call(ask, func(a *nodepb.Answer) { answer = a })
	if w.until(60*second, func() bool { return answer != nil }) && answer.GetFault() != nil {
		w.fault("%v: %v", ask, answer)
	}
	if list := answer.GetDevices(); list != nil {
		w.accounts[ask.GetUser()] = list.GetAccount()
	}
	return answer != nil && answer.GetFault() == nil
}

// call repeats a request until it has a final answer, which then gets.
func (w *world) call(ask *nodepb.Ask, then func(*nodepb.Answer)) {
	shard := w.shardOf(ask.GetUser())
	n := w.leads(shard)
	if n == nil {
		w.after(50*millisecond, func() { w.call(ask, then) })
		return
	}
	w.asked++
	attempt := proto.CloneOf(ask)
	attempt.Request = w.asked
	w.calls[w.asked] = func(a *nodepb.Answer) {
		delete(w.calls, attempt.GetRequest())
		if a == nil || a.GetFault().GetRetryable() {
			w.after(50*millisecond, func() { w.call(ask, then) })
			return
		}
		w.after(0, func() { then(a) }) // not within the node's turn
	}
	n.post(func() {
		if r := n.shards[shard]; r != nil {
			if err := r.host.Tell(attempt.GetUser(), attempt); err != nil {
				n.note("%v", err)
			}
		}
	})
	w.after(2*second, func() {
		if timeOut := w.calls[attempt.GetRequest()]; timeOut != nil {
			timeOut(nil)
		}
	})
}

// answered takes the answer to a request.
func (w *world) answered(a *nodepb.Answer) {
	if take := w.calls[a.GetRequest()]; take != nil {
		take(a)
	}
}

// clock of a run's real time, for its figures.
func elapsed(since time.Time) time.Duration { return time.Since(since).Round(time.Millisecond) }
