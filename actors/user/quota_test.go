package user

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// home is a world in which bob has a phone (device 1) and a browser (device 2), both with
// empty mailboxes. A mailbox holds 8 entries, so a sender's share is 2.
type home struct {
	*world
	t   *testing.T
	ids int
}

func newHome(t *testing.T) *home {
	h := &home{world: newWorld(t.Fatalf), t: t}
	h.kind.settings.MailboxEntries = 8
	h.run("register bob", "link bob phone", "link bob browser", "restack bob/1 1")
	return h
}

// run runs scenario commands.
func (h *home) run(commands ...string) {
	for _, c := range commands {
		(&script{w: h.world, fields: strings.Fields(c)}).run()
		h.done()
	}
}

// call makes a request to bob's actor, as one of his devices.
func (h *home) call(device uint32, ask *nodepb.Ask) *nodepb.Answer {
	ask.User, ask.Asker, ask.Device = "bob", "bob", device
	id := h.ask(ask)
	h.done()
	return h.answers[id]
}

func (h *home) deliver(from string, m *nodepb.Send) *nodepb.Fault {
	h.ids++
	m.Origin, m.Id = &nodepb.Origin{User: from, Device: 1}, messageID(fmt.Sprint(h.ids))
	return h.call(0, &nodepb.Ask{Body: &nodepb.Ask_Send{Send: m}}).GetFault()
}

// write sends bob each text, from the user that its first letter names.
func (h *home) write(texts ...string) {
	h.t.Helper()
	for _, text := range texts {
		if f := h.deliver(text[:1], &nodepb.Send{Payload: []byte(text)}); f != nil {
			h.t.Fatalf("%.8s: %v", text, f)
		}
	}
}

// writeAcked is write, with the phone acking each message.
func (h *home) writeAcked(texts ...string) {
	h.t.Helper()
	for _, text := range texts {
		h.write(text)
		h.ackAll(1)
	}
}

func (h *home) ackAll(device uint32) {
	h.run(fmt.Sprintf("restack bob/%d %d", device, h.state("bob").index.lastSeq))
}

// expect lists what waits for a device after a seq, and returns the seq to go on from.
func (h *home) expect(device uint32, after, skipped uint64, want ...string) uint64 {
	h.t.Helper()
	page := h.call(device, &nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{After: after, Limit: 100}}}).GetPage()
	var got []string
	for _, e := range page.GetEntries() {
		if e.GetMessage() != nil {
			got = append(got, fmt.Sprintf("%.2s", e.GetMessage().GetPayload()))
		}
	}
	if n := page.GetSkipped() - page.GetSkippedConfirmed(); page == nil || !slices.Equal(got, want) || n != skipped {
		h.t.Fatalf("device %d gets %q with %d skipped, want %q with %d", device, got, n, want, skipped)
	}
	return page.GetUpTo()
}

func (h *home) refused(from, reason string) {
	h.t.Helper()
	if f := h.deliver(from, &nodepb.Send{}); f.GetCode() != string(fault.MailboxFull) || f.GetReason() != reason {
		h.t.Fatalf("a send by %s got %v, want mailbox_full %s", from, f, reason)
	}
}

func (h *home) link(m *nodepb.LinkDevice) *nodepb.Answer {
	m.Password = "pw"
	return h.call(0, &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: m}})
}

// Each quota drops the oldest acked entries that make space in it, and no others.
func TestAbsentDeviceBlocksNoQuota(t *testing.T) {
	t.Run("one sender's entries", func(t *testing.T) {
		h := newHome(t)
		h.writeAcked("c1", "a1", "a2", "a3", "a4")
		h.expect(2, 0, 2, "c1", "a3", "a4")
	})
	t.Run("all entries", func(t *testing.T) {
		h := newHome(t)
		h.writeAcked("a1", "c1", "d1", "e1", "f1", "g1", "h1", "i1")
		h.run("restart")
		h.writeAcked("j1", "k1")
		h.expect(2, 0, 2, "d1", "e1", "f1", "g1", "h1", "i1", "j1", "k1")
	})
	t.Run("bytes", func(t *testing.T) {
		h := newHome(t)
		h.kind.settings.MailboxEntries, h.kind.settings.MailboxBytes = 100, 4000
		h.run("restart")
		long := strings.Repeat(".", 800)
		h.writeAcked("a1", "a2", "a3", "a4"+long)
		h.expect(2, 0, 2, "a3", "a4")
		h.writeAcked("c1"+long, "d1"+long, "e1"+long, "f1"+long)
		h.expect(2, 0, 4, "c1", "d1", "e1", "f1")
	})
	t.Run("copies", func(t *testing.T) {
		h := newHome(t)
		h.kind.settings.MailboxEntries = 4
		h.run("restart")
		for i, to := range []string{"a", "c", "d", "e"} {
			h.run("register "+to, fmt.Sprintf("send bob/1 %s A rest text=c%d", to, i))
		}
		if !h.state("bob").quota.full {
			t.Fatal("copies were dropped that no device has acked")
		}
		h.ackAll(1)
		if h.state("bob").quota.full {
			t.Fatal("the phone cannot send")
		}
		h.expect(2, 0, 1, "c1", "c2", "c3")
	})
	t.Run("notes to oneself", func(t *testing.T) {
		h := newHome(t)
		for i := range 3 {
			h.run(fmt.Sprintf("send bob/1 bob N%d rest text=n%d", i, i))
			h.ackAll(1)
		}
		h.expect(2, 0, 1, "n1", "n2")
	})
	t.Run("acked by a device that is gone", func(t *testing.T) {
		h := newHome(t)
		h.writeAcked("a1", "a2")
		h.run("link bob new", "unlink bob/3 1", "restart")
		h.write("a3")
		h.expect(2, 0, 1, "a2", "a3")
	})
}

func TestUnackedEntriesAreNeverDropped(t *testing.T) {
	h := newHome(t)
	h.writeAcked("a1")
	h.write("a2", "a3")
	h.refused("a", fault.ReasonSenderShare)
	h.write("c1", "d1", "e1", "f1", "g1", "h1")
	h.refused("i", "")
	h.expect(2, 0, 1, "a2", "a3", "c1", "d1", "e1", "f1", "g1", "h1")

	// A message that is refused anyway drops nothing.
	h = newHome(t)
	h.writeAcked("c1")
	h.write("a1", "a2", "d1", "e1", "f1", "g1", "h1")
	h.refused("a", fault.ReasonSenderShare)
	h.expect(2, 0, 0, "c1", "a1", "a2", "d1", "e1", "f1", "g1", "h1")
}

// Release 0.1 stored the head and each cursor in a row of its own. They hold until the first write, and after it.
func TestSeparateCursorsAreRead(t *testing.T) {
	h := homeFrom(t, "two-devices")
	h.expect(1, 0, 0, "a3")
	h.expect(2, 0, 0, "a2", "c1", "a3")
	h.write("a4")
	h.run("restart")
	h.expect(1, 0, 0, "a3", "a4")
	h.expect(2, 0, 0, "a2", "c1", "a3", "a4")
}

// A response can be lost, so the count repeats until the device has moved past it.
func TestSkippedRepeatsUntilConfirmed(t *testing.T) {
	h := newHome(t)
	h.writeAcked("a1", "a2", "a3")
	h.expect(2, 0, 1, "a2", "a3")
	h.run("restart")
	next := h.expect(2, 0, 1, "a2", "a3")
	h.expect(2, next, 0)

	// The device has a2 and a3, though it has not acked them. It has never had a4.
	h.writeAcked("a4", "a5")
	h.expect(2, next, 0, "a4", "a5")
	h.writeAcked("a6")
	h.expect(2, next, 1, "a5", "a6")
	h.ackAll(2)
	h.expect(2, 0, 0)

	h.run("unlink bob/1 2")
	if n := skipsOf(h.state("bob")).rows.Count(); n != 0 {
		t.Errorf("%d rows outlive their device", n)
	}
}

// The rows of a page are read after its batch, in which a later step may drop one of them.
func TestPageCountsWhatItsBatchDrops(t *testing.T) {
	h := newHome(t)
	h.writeAcked("a1", "a2")
	h.run("hold", "list bob/2 limit=10")
	list := h.requests
	h.run("send a/1 bob X rest", "commit")
	if page := h.answers[list].GetPage(); len(page.GetEntries()) != 1 || page.GetSkipped() != 1 {
		t.Errorf("the page is %v", page)
	}
}

func TestBacklog(t *testing.T) {
	h := newHome(t)
	h.kind.settings.MailboxEntries = 100
	h.run("restart")
	h.writeAcked("a1")
	h.write("a2")
	h.run("link bob tablet")
	h.write("c1")
	h.expect(3, 0, 0, "a2", "c1")
	h.ackAll(3)
	h.run("send d/1 bob X rest for=bob/1,bob/2,bob/3")
	h.write("a3")

	// Not a1, a2 and c1, which are acked. The new device has no keys, so it does not deliver the message from d.
	h.link(&nodepb.LinkDevice{})
	h.run("restart")
	h.expect(4, 0, 0, "", "a3")
	h.ackAll(4)
	if bob := h.state("bob"); bob.convs.get("a").delivered != 3 || bob.convs.get("d").delivered != 0 {
		t.Errorf("delivered are %d of a and %d of d", bob.convs.get("a").delivered, bob.convs.get("d").delivered)
	}
	h.expect(1, 0, 0, "a2", "c1", "", "a3")
}

func TestReplaceOldest(t *testing.T) {
	h := newHome(t)
	h.run("unlink bob/1 2")
	h.write("a1") // it waits only for the phone
	h.kind.settings.MailboxEntries = 100
	h.run("restart")
	for range limits.Devices - 1 {
		h.clock(time.Minute)
		h.link(&nodepb.LinkDevice{})
	}
	f := h.link(&nodepb.LinkDevice{}).GetFault()
	if f.GetReason() != fault.ReasonDeviceLimit || len(f.GetDevices()) != limits.Devices || f.GetDevices()[0].GetName() != "phone" {
		t.Fatalf("at the limit: %v", f)
	}
	n := h.link(&nodepb.LinkDevice{ReplaceOldest: true}).GetLinked().GetDevice()
	h.expect(n, 0, 0, "a1")

	// Device 3 makes a request, which must outlast a restart. Device 4 is connected.
	h.clock(time.Minute)
	h.run("devices bob/3", "restart")
	h.run("attach bob/4")
	h.clock(time.Hour)
	h.link(&nodepb.LinkDevice{ReplaceOldest: true})
	if got, want := h.state("bob").devices.others(0), []uint32{3, 4, 6, 7, 8, 9, 10, 11, 12, 13}; !slices.Equal(got, want) {
		t.Errorf("the devices are %v, want %v", got, want)
	}
}

func TestBotReplacesOnlyABot(t *testing.T) {
	h := newHome(t)
	bot := &nodepb.LinkDevice{Name: botDeviceName, ReplaceOldest: true}
	for range limits.Devices {
		h.clock(time.Minute)
		h.link(bot)
	}
	if got, want := h.state("bob").devices.others(0), []uint32{1, 2, 5, 6, 7, 8, 9, 10, 11, 12}; !slices.Equal(got, want) {
		t.Errorf("the devices are %v, want %v", got, want)
	}
	for range limits.Devices {
		h.clock(time.Minute)
		h.link(&nodepb.LinkDevice{Name: "laptop", ReplaceOldest: true})
	}
	if a := h.link(bot); a.GetFault().GetReason() != fault.ReasonDeviceLimit {
		t.Errorf("among a person's ten devices: %v", a)
	}
}

// The answer waits for the sessions to close, as it does for a single unlink.
func TestLogoutOthers(t *testing.T) {
	h := newHome(t)
	h.run("link bob tablet", "attach bob/1", "attach bob/2")
	phone, browser := h.current["bob/1"], h.current["bob/2"]
	change := func(old string) *nodepb.Answer {
		return h.call(1, &nodepb.Ask{Body: &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{Old: old, New: "new", LogoutOthers: true}}})
	}
	if change("wrong").GetFault() == nil || browser.closed {
		t.Fatal("a wrong password logs devices out")
	}
	if a := change("pw"); a.GetDone() == nil || phone.closed || !browser.closed || !slices.Equal(h.state("bob").devices.others(0), []uint32{1}) {
		t.Errorf("answer %v, phone closed %t, browser closed %t, devices %v", a, phone.closed, browser.closed, h.state("bob").devices.others(0))
	}
}

func TestRefreshHashEndsWithItsDevice(t *testing.T) {
	h := newHome(t)
	hash := bytes.Repeat([]byte{7}, 32)
	valid := func(device uint32, hash []byte) bool {
		return h.call(0, &nodepb.Ask{Body: &nodepb.Ask_CheckRefresh{CheckRefresh: &nodepb.CheckRefresh{Device: device, Hash: hash}}}).GetDone() != nil
	}
	add := func(device uint32, hash []byte) bool {
		return h.call(device, &nodepb.Ask{Body: &nodepb.Ask_AddRefresh{AddRefresh: &nodepb.AddRefresh{Hash: hash}}}).GetDone() != nil
	}
	if valid(1, nil) || !add(1, hash) || add(1, hash[1:]) {
		t.Fatal("a device without a refresh token must match none, and get one once")
	}
	h.link(&nodepb.LinkDevice{RefreshHash: hash})
	h.run("restart")
	if !valid(1, hash) || !valid(3, hash) || valid(2, hash) || valid(3, hash[1:]) {
		t.Fatal("the hashes do not match their devices")
	}
	h.run("unlink bob/1 3")
	if valid(3, hash) {
		t.Error("valid after unlinking")
	}
	h.run("delete bob/1", "register bob", "link bob other")
	if valid(1, hash) || valid(4, hash) {
		t.Error("valid for the name's next owner")
	}
}

// What waits for a lost phone must not keep messages from a new one, which does not get it.
func TestLostPhoneBlocksNoNewOne(t *testing.T) {
	h := newHome(t)
	h.write("a1", "a2", "c1", "c2", "d1", "d2", "e1")
	h.refused("a", fault.ReasonSenderShare)
	h.run("link bob new", "skipwaiting bob/3")

	h.write("a3", "a4", "f1", "f2", "g1", "g2", "h1", "h2")
	h.refused("i", "") // the new phone has a quota of its own, and no more
	h.expect(3, 0, 0, "a3", "a4", "f1", "f2", "g1", "g2", "h1", "h2")

	h.ackAll(3)
	h.write("a5")
	h.expect(1, 0, 1, "a1", "a2", "c1", "c2", "d1", "d2", "e1", "a4", "f1", "f2", "g1", "g2", "h1", "h2", "a5")
}

// A backlog counts, because the new device can ack it. What the device cannot read does not.
func TestBacklogCountsInTheQuota(t *testing.T) {
	h := newHome(t)
	h.write("a1", "a2")
	for range 2 {
		each := []*nodepb.TargetPayload{{User: "bob", Device: 1}, {User: "bob", Device: 2}}
		if f := h.deliver("c", &nodepb.Send{Payloads: each}); f != nil {
			t.Fatal(f)
		}
	}
	h.link(&nodepb.LinkDevice{})

	h.refused("a", fault.ReasonSenderShare)
	h.write("c3", "c4")
}

// Linking one device after another does not grow a mailbox without bound.
func TestStrandedMessagesAreBounded(t *testing.T) {
	h := newHome(t)
	link := func() { h.skipWaiting("bob", h.link(&nodepb.LinkDevice{}).GetLinked().GetDevice()) }
	for range limits.Devices - 2 {
		h.write("a1", "a2")
		link()
	}
	for newest := uint32(limits.Devices); newest < limits.Devices+2; newest++ {
		h.write("a1", "a2")
		h.call(1, &nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: newest}}})
		link()
	}
	h.refused("a", fault.ReasonSenderShare)
}
