package user

import (
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/actors/user/plug"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Row kinds of the feature below.
const (
	accountNote mailbox.Kind = 'A'
	deviceNote  mailbox.Kind = 'D'
)

// notesWorld has users with one more feature, which stores a row for the account
// and one for the calling device. It has no clean-up code of its own. It borrows
// the PatchProfile request, and needs the newest feature level.
func notesWorld(t *testing.T) *world {
	notes := bind(func(u *State) *State { return u }, plug.Spec[*State]{
		Tables: []table.Spec{{Kind: accountNote}, {Kind: deviceNote, PerDevice: true}},
		Handlers: []plug.Handler[*State]{{Body: (*nodepb.Ask_PatchProfile)(nil), Level: feature.Newest, Run: func(u *State, ask *nodepb.Ask) {
			table.New[storepb.Profile](&u.rows, accountNote).Set("note", &storepb.Profile{Name: "a"})
			table.New[storepb.Profile](&u.rows, deviceNote).Set(table.DeviceKey(ask.GetDevice())+"note", &storepb.Profile{Name: "d"})
			u.done(ask)
		}}},
	})
	w := newWorld(t.Fatalf)
	w.kind = newKind(DefaultSettings(), []userFeature{accountFeature(), deviceFeature(), blockFeature(), notes})
	w.request(0, &nodepb.Ask{Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}})
	for range 2 {
		w.request(0, &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}})
	}
	return w
}

// request runs a REST request of one of Bob's devices, and returns its fault.
func (w *world) request(device uint32, ask *nodepb.Ask) *nodepb.Fault {
	w.requests++
	ask.Request, ask.User, ask.Asker, ask.Device = w.requests, "bob", "bob", device
	w.step("bob", ask)
	w.done()
	if w.answers[ask.GetRequest()] == nil {
		w.fail("no answer to %v", ask)
	}
	return w.answers[ask.GetRequest()].GetFault()
}

func writeNote() *nodepb.Ask { return &nodepb.Ask{Body: &nodepb.Ask_PatchProfile{}} }

// featureKeys lists Bob's stored rows that are not the core's own.
func (w *world) featureKeys() (keys []string) {
	for _, r := range w.rowsOf("bob") {
		if !mailbox.Kind(r.key[0]).Reserved() {
			keys = append(keys, string(r.key))
		}
	}
	return keys
}

// A row that outlived its account would pass to the next owner of the name.
func TestFeatureRowsGoWithTheirOwner(t *testing.T) {
	w := notesWorld(t)
	expect := func(want ...string) {
		t.Helper()
		if got := w.featureKeys(); !slices.Equal(got, want) {
			t.Fatalf("rows %q, want %q", got, want)
		}
	}
	w.request(1, writeNote())
	w.request(2, writeNote())
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: "eve", Blocked: true}}})
	expect("Anote", "D\x00\x00\x00\x01note", "D\x00\x00\x00\x02note", "beve")

	w.reload("bob", nil)
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: 2}}})
	expect("Anote", "D\x00\x00\x00\x01note", "beve")

	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}})
	expect()
}

// A handler must not run for an unlinked device, or write rows that older nodes cannot read.
func TestHandlersAreGuarded(t *testing.T) {
	w := notesWorld(t)
	if f := w.request(3, writeNote()); f.GetReason() != fault.ReasonDeviceUnlinked {
		t.Errorf("from an unlinked device: %v", f)
	}
	w.level = feature.Newest - 1
	if f := w.request(1, writeNote()); f.GetCode() != string(fault.FailedPrecondition) || !strings.Contains(f.GetMessage(), "upgrade finalize") {
		t.Errorf("below the feature level: %v", f)
	}
	if f := w.request(1, &nodepb.Ask{}); f.GetCode() != string(fault.Internal) {
		t.Errorf("an unknown request: %v", f)
	}
	if keys := w.featureKeys(); keys != nil {
		t.Errorf("refused requests wrote %q", keys)
	}
}

// The compiler does not notice a request in the schema that no feature handles.
func TestEveryRequestHasAHandler(t *testing.T) {
	s := newWorld(t.Fatalf).state("bob")
	bodies := (&nodepb.Ask{}).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	for i := range bodies.Len() {
		ask := &nodepb.Ask{}
		ask.ProtoReflect().Mutable(bodies.Get(i))
		forOtherKinds := slices.Contains([]string{"group", "resolve_group_key", "list_users", "list_recipients", "name_index", "failed_jobs", "drop_events", "erase_waiting", "file", "uploads", "check_holds", "journal"}, string(bodies.Get(i).Name()))
		if s.handlerOf(ask).Run == nil && !forOtherKinds {
			t.Errorf("no handler for %s", bodies.Get(i).Name())
		}
	}
}

// Two features with one row kind or request would silently share it.
func TestFeaturesMayNotCollide(t *testing.T) {
	for name, f := range map[string]plug.Spec[blocks]{
		"a core row":        {Tables: []table.Spec{{Kind: mailbox.Entry}}},
		"a feature's row":   {Tables: []table.Spec{{Kind: table.Blocks}}},
		"a handled request": {Handlers: blockFeature().(binding[blocks]).Handlers},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("accepted")
				}
			}()
			newKind(DefaultSettings(), append(features(), bind(blocksOf, f)))
		})
	}
}
