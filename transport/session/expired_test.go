package session

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func expired(entries ...*storepb.Entry) []*storepb.Entry {
	for _, e := range entries {
		e.Expires = 1
	}
	return entries
}

// A message that has expired on its way is not written. If the actor keeps sending it, the gateway's clock is ahead.
func TestAMessageThatExpiredInTransitIsReadAgain(t *testing.T) {
	for want, seq := range map[string]uint64{`< {"deliver":{"seq":"2"…`: 2, `< {"deliver":{"seq":"1"…`: 1} {
		s := newScene(t, nil)
		s.attach()
		entries := append(expired(push(t, 0, 1).GetEntry()), push(t, 1, 2).GetEntry())
		s.reply(&nodepb.Push{Session: 5, Entry: entries[0]})
		s.expect("alice: pull…")
		s.reply(&nodepb.Page{Session: 5, End: true, Entries: entries})
		s.expect("alice: pull…")
		s.reply(&nodepb.Page{Session: 5, End: true, Entries: entries[seq-1 : seq]})
		s.expect(want)
	}
}

// The same holds for a channel's pages and for its feed.
func TestAPostThatExpiredInTransitIsReadAgain(t *testing.T) {
	s := newChannelScene(t)
	s.write(subscribeLine)
	s.channelPage(0, &nodepb.ChannelPage{Entries: expired(posts(1)...), UpTo: 1, Last: 1})
	s.expect(reading1, reading1)
	s.channelPage(0, &nodepb.ChannelPage{UpTo: 1, Last: 1})
	s.expect(following1, `< {"ref":3,"subscribed":{"group":"g_1","after":"1","last":"1"}}`)

	late := &nodepb.ChannelUpdate{After: 1, Entries: expired(posts(2)...), UpTo: 2}
	s.update(late)
	s.expect(following1)
	s.update(late)
	s.expect(postLine(2), following1)
}
