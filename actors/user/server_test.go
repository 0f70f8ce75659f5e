package user

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func newServerWorld(t *testing.T, users ...string) *world {
	w := newWorld(t.Fatalf)
	for _, user := range users {
		w.registerSpelling(user)
	}
	return w
}

// sendAs sends as the server API does.
func (w *world) sendAs(from, to, id string) *nodepb.Sent {
	list := w.submit(from, &nodepb.Ask{Asker: from, Server: true, Body: &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}}).GetDevices()
	m := &nodepb.Send{Origin: &nodepb.Origin{User: from, Generation: list.GetGeneration()}, Id: messageID(id), Copy: true}
	return w.submit(to, &nodepb.Ask{Asker: from, Server: true, Generation: list.GetGeneration(), Body: &nodepb.Ask_Send{Send: m}}).GetSent()
}

func (w *world) linkByServer(user string) uint32 {
	return w.submit(user, &nodepb.Ask{Server: true, Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}}).GetLinked().GetDevice()
}

func (w *world) ackAll(user string, device uint32) {
	w.submit(user, &nodepb.Ask{Asker: user, Device: device, Body: &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: w.state(user).index.lastSeq}}})
}

func (w *world) storedKinds(user string) string {
	var kinds []itemKind
	for _, it := range w.state(user).index.items {
		kinds = append(kinds, it.kind)
	}
	return fmt.Sprint(kinds) //nolint:staticcheck // it prints the names of the kinds, not bytes
}

// A backend's retry can follow far more sends than a session may have in flight.
func TestServerSendIsRememberedPastOneWindow(t *testing.T) {
	w := newServerWorld(t, "bot", "bob")
	for n := range 130 {
		w.sendAs("bot", "bob", fmt.Sprint(n))
	}
	w.restart()
	if sent := w.sendAs("bot", "bob", "0"); !sent.GetDuplicate() || sent.GetOrder() != 1 {
		t.Errorf("the retry got %v", sent)
	}
}

// Device 0 is the same for every owner of a name. The next owner must still get its own ids,
// copies and receipts, even if the former one never had a device.
func TestServerSendsForTheNextOwner(t *testing.T) {
	w := newServerWorld(t, "alice", "bob")
	bob := w.linkByServer("bob")
	w.sendAs("alice", "bob", "hello")
	w.ackAll("bob", bob)
	if got := w.storedKinds("alice"); got != "[]" {
		t.Errorf("a user without a device keeps %s", got)
	}

	w.deleteAsOperator("alice")
	w.registerSpelling("alice")
	w.linkByServer("alice")
	if sent := w.sendAs("alice", "bob", "hello"); sent.GetDuplicate() || sent.GetOrder() != 2 {
		t.Errorf("the next owner's message got %v", sent)
	}
	w.ackAll("bob", bob)
	if got := w.storedKinds("alice"); got != "[copy receipt]" {
		t.Errorf("the next owner has %s", got)
	}
}

// A copy that is still on its way must not reach the next owner of the sender's name.
func TestServerCopyOfAFormerOwnerIsDropped(t *testing.T) {
	w := newServerWorld(t, "alice", "bob")
	w.holding = true
	w.sendAs("alice", "bob", "hello")
	w.deleteAsOperator("alice")
	w.registerSpelling("alice")
	w.linkByServer("alice")
	w.holding = false
	w.done()
	if alice, bob := w.storedKinds("alice"), w.storedKinds("bob"); alice != "[]" || bob != "[inbound]" {
		t.Errorf("the next owner has %s, and the recipient %s", alice, bob)
	}
}

// Most handlers assume that the asker's device exists.
func TestServerCannotMakeADevicesRequest(t *testing.T) {
	w := newServerWorld(t, "alice")
	f := w.submit("alice", &nodepb.Ask{Asker: "alice", Server: true, Body: &nodepb.Ask_List{List: &nodepb.List{}}}).GetFault()
	if f.GetCode() != string(fault.Internal) {
		t.Errorf("listing the mailbox got %v", f)
	}
}
