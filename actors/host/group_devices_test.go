package host

import (
	"fmt"
	"testing"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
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

// A new device gets what waits in groups.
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

	reinstalled := c.link("bob2")
	ann.send("later")
	reinstalled.connect()
	c.rest()
	reinstalled.expect("unacked", "in the branch", "later")
}

// Each lost phone leaves a full quota of encrypted messages, which a new device without keys cannot deliver.
func TestLostDevicesBlockNoNewDevice(t *testing.T) {
	c := newChat(t, 4)
	phones := c.team("ann1", "bob2")
	ann, lost := phones[0], phones[1]
	c.must(c.ask(lost.own(certify("lost"))))
	var bob *phone
	for _, texts := range []string{"abcd", "efgh"} {
		for _, text := range texts {
			ask := ann.message(string(text), 0)
			ask.GetSend().Kind = uint32(clientpb.Kind_ENCRYPTED)
			c.must(c.ask(team, ask))
		}
		c.after(time.Second)
		bob = c.link("bob2")
	}
	connect(c, bob)
	for range 3 {
		bob.ack()
		c.after(time.Second)
	}
	bob.expect("CREATED", "a", "b", "c", "d", "e", "f", "g", "h")
	ann.talk(bob, 1, 6)
	c.crash(2)
	connect(c, bob)
	ann.talk(bob, 7, 8)

	connect(c, lost)
	lost.expect("a", "b", "c", "d", "e", "f", "g", "h", "5", "6", "7", "8")
}
