package sim

import (
	"os"
	"testing"
	"testing/cryptotest"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/testing/tally"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// With history on, no fault loses, repeats or reorders a message there.
func TestHistory(t *testing.T) {
	counts, count := tally.Counts{}, max(1, seedCount(t)/5)
	for seed := range seeds(t, count) {
		cryptotest.SetGlobalRandom(t, seed)
		w := newWorld(seed, os.Getenv("SIM_TRACE") == "all")
		w.shape.history = true
		if w.guarded(); len(w.faults) > 0 {
			w.report(t)
			return
		}
		if w.stats.kept == 0 {
			t.Errorf("seed %d: nothing was kept", seed)
		}
		counts.Add(w.judge.Counts())
	}
	counts.Require(t, int(count), floorOfHistory)
}

func (w *world) retention() actor.Retention {
	if !w.shape.history {
		return actor.Retention{}
	}
	return actor.Retention{For: actor.Forever}
}

// checkKept checks the history of every direct chat, and each group's as its owner sees it.
func (w *world) checkKept() (faults []error) {
	if !w.shape.history {
		return nil
	}
	for _, d := range w.devices {
		for _, peer := range d.peers {
			if user := d.me.User; d.me.N == 1 && !history.IsGroup(peer) {
				faults = append(faults, w.judge.CheckKept(user, peer, w.readKept(peer, func(r *nodepb.ReadHistory) *nodepb.Ask {
					return &nodepb.Ask{User: user, Asker: user, Device: 1, Body: &nodepb.Ask_ReadHistory{ReadHistory: r}}
				}))...)
			}
		}
	}
	for _, c := range w.chats {
		faults = append(faults, w.judge.CheckKept(c.owner, c.id, w.readKept(c.id, func(r *nodepb.ReadHistory) *nodepb.Ask {
			return c.request(c.owner, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ReadHistory{ReadHistory: r}})
		}))...)
	}
	return faults
}

// readKept pages backwards through a conversation.
func (w *world) readKept(peer string, ask func(*nodepb.ReadHistory) *nodepb.Ask) (all []history.Kept) {
	for read := (&nodepb.ReadHistory{Conversation: peer, Limit: 50}); ; {
		var answer *nodepb.Answer
		w.call(ask(read), func(a *nodepb.Answer) { answer = a })
		if w.until(60*second, func() bool { return answer != nil }); answer.GetHistoryPage() == nil {
			w.fault("%v: %v", ask(read), answer)
		}
		var page []history.Kept
		for _, e := range answer.GetHistoryPage().GetEntries() {
			if m := e.GetMessage(); m != nil {
				from := history.Device{User: m.GetFrom(), N: m.GetDevice()}
				page = append(page, history.Kept{ID: ident.MessageIDString(m.GetId()), From: from, Order: m.GetOrder(), Time: m.GetTime(), Payload: string(m.GetPayload())})
			}
		}
		w.stats.kept += len(page)
		if all, read.Before = append(page, all...), answer.GetHistoryPage().GetBefore(); read.GetBefore() == nil {
			return all
		}
	}
}
