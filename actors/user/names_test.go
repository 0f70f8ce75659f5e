package user

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// submit gives a user a request, and returns its answer if there is one yet.
func (w *world) submit(user string, ask *nodepb.Ask) *nodepb.Answer {
	w.requests++
	ask.Request, ask.User = w.requests, user
	w.step(user, ask)
	w.done()
	return w.answers[ask.GetRequest()]
}

func (w *world) registerSpelling(user string) *nodepb.Answer {
	return w.submit(ident.FoldUser(user), &nodepb.Ask{Body: &nodepb.Ask_Register{Register: &nodepb.Register{Spelling: user}}})
}

func (w *world) deleteAsOperator(user string) {
	w.submit(user, &nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}}}})
}

// However registrations, deletions and their relayed steps interleave, a name never has two
// accounts, and it is free again once it has none.
func TestOneSpellingAtATime(t *testing.T) {
	spellings := []string{"marta", "Marta", "MARTA"}
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t.Fatalf)
		w.holding = true
		owners := func() []string {
			list := slices.DeleteFunc(slices.Clone(spellings), func(user string) bool { return !w.state(user).exists() })
			if len(list) > 1 {
				t.Fatalf("twins: %v", list)
			}
			return list
		}
		for range 40 {
			switch user := rapid.SampledFrom(spellings).Draw(t, "user"); rapid.IntRange(0, 3).Draw(t, "action") {
			case 0, 1:
				w.registerSpelling(user)
			case 2:
				w.deleteAsOperator(user)
			default:
				if w.commit(); len(w.todo) > 0 {
					next := w.todo[0]
					w.todo = w.todo[1:]
					next()
				}
			}
			owners()
		}
		w.holding = false
		w.done()
		if len(w.answers) != int(w.requests) {
			t.Fatalf("%d answers to %d requests", len(w.answers), w.requests)
		}
		taken := len(owners()) == 1
		if f := w.registerSpelling("mARTA").GetFault(); (f != nil) != taken {
			t.Fatalf("owners %v, but another spelling gets %v", owners(), f)
		}
	})
}

// The report of a deletion can arrive after the name was reserved for the same id again.
func TestLateReleaseKeepsANewReservation(t *testing.T) {
	w := newWorld(t.Fatalf)
	w.registerSpelling("Marta")
	w.holding = true
	w.deleteAsOperator("Marta")
	w.registerSpelling("Marta")
	w.commit()
	release := w.todo[0]
	w.todo = w.todo[1:]
	release()
	w.holding = false
	if f := w.registerSpelling("marta").GetFault(); f.GetCode() != string(fault.AlreadyExists) {
		t.Fatalf("a twin got %v", f)
	}
}

// What the former owner of a name left in a mailbox does not use up the next owner's share.
func TestNextOwnerHasItsOwnShare(t *testing.T) {
	const share = 2
	w := newWorld(t.Fatalf)
	set := DefaultSettings()
	set.MailboxEntries = share * limits.SenderShare
	w.kind = newKind(set, features())
	w.registerSpelling("bob")
	for generation := range uint32(2) {
		for n := range share + 1 {
			m := &nodepb.Send{Origin: &nodepb.Origin{User: "alice", Device: generation + 1}, Id: messageID(fmt.Sprint(n))}
			f := w.submit("bob", &nodepb.Ask{Asker: "alice", Generation: generation, Body: &nodepb.Ask_Send{Send: m}}).GetFault()
			if (f.GetReason() == fault.ReasonSenderShare) != (n == share) {
				t.Fatalf("owner %d, message %d: %v", generation, n, f)
			}
		}
	}
}
