package user

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// stored returns a user with its blocks read from the committed rows.
func (w *world) stored(user string) *State {
	rows := w.rowsOf(user)
	s, err := w.kind.load(user, rows, nil)
	if err == nil {
		err = reading(s, rows, func() { s.rows.All(table.Blocks) })
	}
	if err != nil {
		w.fail("load %s: %v", user, err)
	}
	return s
}

// A user with thousands of blocks and groups must wake up as cheaply as any other.
func TestActivationReadsOnlyTheRowsOfItsPeers(t *testing.T) {
	w := populatedWorld(t)
	for i := range 5 {
		w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: fmt.Sprint("u", i), Blocked: true}}})
		w.request(1, &nodepb.Ask{Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: fmt.Sprint("g_", i)}}})
	}
	rows, from := w.rowsOf("bob"), &nodepb.Origin{User: "u3"}
	for name, c := range map[string]struct {
		input          actor.Input
		blocks, groups int
	}{
		"a message":       {&nodepb.Send{Origin: from, Id: messageID("a")}, 1, 0},
		"a REST message":  {&nodepb.Ask{Body: &nodepb.Ask_Send{Send: &nodepb.Send{Origin: from, Id: messageID("a")}}}, 1, 0},
		"typing":          {&nodepb.Typing{Origin: from}, 1, 0},
		"a signal":        {&nodepb.Signal{Origin: from}, 1, 0},
		"a group message": {group.Push{Group: "g_2", Entries: []*storepb.Entry{{Seq: 1}}}, 0, 1},
		"group typing":    {group.Typing{Group: "g_2", Typing: &storepb.GroupTyping{User: "u3"}}, 1, 1},
		"a new session":   {&nodepb.Attach{}, 0, 5},
		"a new block":     {blockRequest("eve", true), 7, 0},
	} {
		s, err := w.kind.load("bob", rows, nil)
		if err == nil {
			err = cmp.Or(s.Prepare(c.input, rows), s.Step(actor.Context{Now: w.now, Level: w.level, Rows: rows}, c.input).Err)
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if b, g := s.rows.InMemory(table.Blocks).Len(), s.rows.InMemory(table.Memberships).Len(); b != c.blocks || g != c.groups {
			t.Errorf("%s read %d blocks and %d groups, want %d and %d", name, b, g, c.blocks, c.groups)
		}
	}
}

// The store lags behind an open batch, so reading it must not bring back a deleted row.
func TestDeletedRowIsNotReadAgain(t *testing.T) {
	w := populatedWorld(t)
	w.reload("bob", nil)
	s, rows := w.state("bob"), w.rowsOf("bob")
	w.step("bob", blockRequest("carol", false))
	for _, read := range []func(){func() { s.rows.Get(table.Blocks, "carol") }, func() { s.rows.All(table.Blocks) }} {
		if err := reading(s, rows, read); err != nil || blocksOf(s).has("carol") {
			t.Fatalf("carol is blocked again, or the read failed: %v", err)
		}
	}
}

func blockRequest(user string, blocked bool) *nodepb.Ask {
	return &nodepb.Ask{Asker: "bob", Device: 1, Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: user, Blocked: blocked}}}
}

// failingRows fails one read, after a number of good ones.
type failingRows struct {
	actor.Rows
	good int
}

var errDisk = errors.New("input/output error")

func (r *failingRows) Get(kind byte, suffix []byte) ([]byte, bool, error) {
	if r.good--; r.good == -1 {
		return nil, false, errDisk
	}
	return r.Rows.Get(kind, suffix)
}

func (r *failingRows) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	if r.good--; r.good == -1 {
		return errDisk
	}
	return r.Rows.Scan(kind, prefix, from, fn)
}

// A step that lacks a row may decide wrongly, and leaves memory half changed. Whichever read
// fails, nothing of that step or of a later one may be stored or answered.
func TestFailedReadDiscardsTheStep(t *testing.T) {
	w := populatedWorld(t)
	for name, in := range map[string]actor.Input{
		"a blocked message": &nodepb.Send{Origin: &nodepb.Origin{User: "carol", Device: 1}, Id: messageID("a")},
		"an ack":            &nodepb.Attach{Origin: &nodepb.Origin{Conn: 9, Device: 2}, Acked: w.state("bob").index.lastSeq},
		"expiry":            actor.Tick{Expiry: 1 << 62},
		"a block":           blockRequest("eve", true),
		"a deletion":        &nodepb.Ask{Asker: "bob", Device: 1, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{Password: "pw"}}},
	} {
		for good := 0; ; good++ {
			w.reload("bob", nil)
			s, rows := w.state("bob"), &failingRows{w.rowsOf("bob"), good}
			ctx := actor.Context{Now: w.now, Level: feature.Newest, Rows: rows}
			first := s.Step(ctx, in)
			if rows.good >= 0 {
				if good == 0 || first.Err != nil {
					t.Errorf("%s made %d reads: %v", name, good, first.Err)
				}
				break
			}
			for _, out := range []actor.Output{first, s.Step(ctx, in)} {
				if !errors.Is(out.Err, errDisk) || len(out.Mutations)+len(out.Effects) > 0 {
					t.Errorf("%s, after %d good reads: %v", name, good, out)
				}
			}
		}
	}
}

// A handler may rely on a row that must exist. If reading it fails, the host must see a damaged
// store and not a panic, after which it would answer and go on.
func TestFailedReadIsNoPanic(t *testing.T) {
	w := populatedWorld(t)
	w.reload("bob", nil)
	s, ask := w.state("bob"), blockRequest("carol", true)
	h := s.handlerOf(ask)
	h.Run = func(u *State, _ *nodepb.Ask) { blocksOf(u).rows.Get("carol").Generation++ }
	w.kind.handlers[reflect.TypeOf(ask.GetBody())] = h
	if out := s.Step(actor.Context{Rows: &failingRows{}}, ask); !errors.Is(out.Err, errDisk) {
		t.Errorf("output: %v", out)
	}
}

// A cold read on the loop delays all sockets, so Prepare must leave none to a first message or ack.
func TestPrepareReadsAhead(t *testing.T) {
	w := populatedWorld(t)
	for _, in := range []actor.Input{
		&nodepb.Send{Origin: &nodepb.Origin{User: "alice", Device: 1}, Id: messageID("a")},
		&nodepb.Attach{Origin: &nodepb.Origin{Conn: 9, Device: 2}, Acked: w.state("bob").index.lastSeq},
		&nodepb.Watch{Origin: &nodepb.Origin{User: "alice"}},
		actor.Relayed{Step: &storepb.Step{Body: &storepb.Step_Watermark{Watermark: &storepb.Watermark{Peer: "alice", Read: 1}}}},
	} {
		w.reload("bob", nil)
		s, ctx := w.state("bob"), actor.Context{Now: w.now, Level: feature.Newest, Rows: &failingRows{}}
		if err := cmp.Or(s.Prepare(in, w.rowsOf("bob")), s.Step(ctx, in).Err); err != nil {
			t.Errorf("%T: %v", in, err)
		}
	}
}

// Early receipts cannot read the store, and must not guess whether the sender is blocked.
func TestEarlyReceiptsWaitForAnUnreadRow(t *testing.T) {
	w := populatedWorld(t)
	bob := w.attach("bob", 1, 0, 0)
	w.settle()
	w.reload("bob", w.state("bob").Attachments())
	s := w.state("bob")
	if err := loadConv(s, "alice", w.rowsOf("bob")); err != nil {
		t.Fatal(err)
	}
	if steps, ok := s.EarlyReceipts(&nodepb.Ack{Origin: bob.origin(), Seq: s.index.lastSeq}, nil); ok {
		t.Errorf("sent early: %v", steps)
	}
	w.ack(bob, s.index.lastSeq)
	w.done()
}

// A conversation that is read late in a step must not make a name's next owner a contact.
func TestNextOwnerIsNoContactAfterHibernation(t *testing.T) {
	w := populatedWorld(t)
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_PatchProfile{PatchProfile: &nodepb.PatchProfile{LastSeen: storepb.Profile_CONTACTS.Enum()}}})
	for generation, want := range []bool{true, false} {
		w.reload("bob", nil)
		w.step("bob", &nodepb.Ask{Request: 99, Asker: "alice", Generation: uint32(generation), Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}})
		w.done()
		if shown := w.answers[99].GetProfile().GetLastSeen() != 0; shown != want {
			t.Errorf("generation %d sees the presence: %t", generation, shown)
		}
	}
}

// Once a name's next owner has looked at the profile, the former owner's messages get no receipts.
func TestProfileRequestNotesTheNextOwner(t *testing.T) {
	w := populatedWorld(t)
	w.cold("alice", 1, &nodepb.Ask{Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}})
	w.cold("bob", 0, &nodepb.Ask{Body: &nodepb.Ask_Read{Read: &nodepb.Read{Peer: "alice", Order: 1}}})
	if read, told := w.state("bob").convs.get("alice").read, w.state("alice").convs.get("bob").theirs.read; read != 1 || told != 0 {
		t.Errorf("Bob has read up to %d and reported %d, want 1 and 0", read, told)
	}
}
