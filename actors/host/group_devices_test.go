package host

import (
	"fmt"
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// waiting lists a device's entries by REST, and returns how many were skipped for it.
func (p *phone) waiting() uint64 {
	user := p.origin.GetUser()
	page := p.chat.ask(user, &nodepb.Ask{Asker: user, Device: p.origin.GetDevice(), Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 100}}}).GetPage()
	for _, e := range page.GetEntries() {
		p.show(e)
	}
	return page.GetSkipped() - page.GetSkippedConfirmed()
}

// talk sends numbered messages, which the reader must be shown one by one, and acks.
func (p *phone) talk(reader *phone, from, to int) {
	p.chat.t.Helper()
	for i := from; i <= to; i++ {
		p.send(fmt.Sprint(i))
		p.chat.rest()
		reader.expect(fmt.Sprint(i))
		reader.ack()
		p.chat.rest()
	}
}

func TestAbsentDeviceBlocksNoGroupMessages(t *testing.T) {
	c := newChat(t, 4)
	phones := c.team("ann1", "bob2")
	ann, bob := phones[0], phones[1]
	bob.connect()
	c.rest()
	bob.expect("CREATED")
	bob.ack()
	c.rest()
	bob.disconnect()
	browser := c.link("bob2")
	bob.connect()
	c.rest()
	ann.talk(bob, 1, 7)

	// Only what the phone has acked is dropped.
	for i := 8; i <= 12; i++ {
		ann.send(fmt.Sprint(i))
	}
	c.rest()
	bob.expect("8", "9", "10", "11")
	if n := browser.waiting(); n != 7 {
		t.Errorf("%d were skipped, want 7", n)
	}
	browser.expect("8", "9", "10", "11")
	bob.ack()
	c.rest()
	bob.expect("12")
}

// A new device gets what waits in groups only if it asks for the backlog.
func TestGroupBacklog(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("ann1", "bob2")
	ann, removed := phones[0], phones[1]
	removed.connect()
	c.rest()
	removed.ack()
	ann.send("unacked")
	c.rest()
	removed.disconnect()
	ann.send("in the branch")
	c.rest()

	plain := c.link("bob2")
	linked := c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Backlog: true}}})
	reinstalled := &phone{chat: c, origin: &nodepb.Origin{User: "bob2", Device: linked.GetLinked().GetDevice()}}
	ann.send("later")
	plain.connect()
	reinstalled.connect()
	c.rest()
	plain.expect("later")
	reinstalled.expect("unacked", "in the branch", "later")
}

// A lost phone leaves a full quota that nobody acks, and that may not be dropped.
func TestLostDeviceBlocksNoNewDevice(t *testing.T) {
	c := newChat(t, 4)
	phones := c.team("ann1", "bob2")
	ann, lost := phones[0], phones[1]
	for _, text := range []string{"1", "2", "3"} {
		ann.send(text)
	}
	c.rest()
	bob := c.link("bob2")
	bob.connect()
	c.rest()
	ann.talk(bob, 4, 9)
	c.crash(2)
	bob.connect()
	c.rest()
	ann.talk(bob, 10, 11)

	if n := lost.waiting(); n != 4 {
		t.Errorf("%d were skipped, want 4", n)
	}
	lost.expect("CREATED", "1", "2", "3", "8", "9", "10", "11")
}

// Each lost device leaves a full quota of its own.
func TestSeveralLostDevicesBlockNoNewDevice(t *testing.T) {
	c := newChat(t, 4)
	phones := c.team("ann1", "bob2")
	ann, bob := phones[0], phones[1]
	for _, texts := range []string{"abc", "defg", "hijk"} {
		for _, text := range texts {
			ann.send(string(text))
		}
		c.rest()
		bob = c.link("bob2")
	}
	connect(c, bob)
	ann.talk(bob, 1, 6)
	c.crash(2)
	connect(c, bob)
	ann.talk(bob, 7, 8)

	connect(c, phones[1])
	phones[1].expect("CREATED", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "5", "6", "7", "8")
}
