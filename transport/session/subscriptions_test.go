package session

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	gatewayID     = 99
	subscribeLine = `{"ref":3,"subscribe":{"group":"g_1"}}`
	reading1      = "g_1: readchannel"
	following1    = "g_1: followchannel"
)

func newChannelScene(t *testing.T) *scene {
	s := newGroupScene(t, nil)
	s.g.UseID(func() uint64 { return gatewayID })
	return s
}

// newFeedScene returns a session that follows g_1 after order 1.
func newFeedScene(t *testing.T) *scene {
	s := newChannelScene(t)
	s.write(subscribeLine)
	s.channelPage(0, &nodepb.ChannelPage{UpTo: 1, Last: 1})
	s.trace = nil
	return s
}

func posts(orders ...uint64) (entries []*storepb.Entry) {
	for _, order := range orders {
		entries = append(entries, &storepb.Entry{Seq: order, Body: &storepb.Entry_Post{Post: &storepb.Message{Peer: "g_1", Order: order}}})
	}
	return entries
}

func postLine(order int) string {
	return fmt.Sprintf(`< {"post":{"group":"g_1","order":"%d"…`, order)
}

// channelPage answers the last ReadChannel, which must ask for what follows after.
func (s *scene) channelPage(after uint64, page *nodepb.ChannelPage) {
	s.t.Helper()
	for _, m := range slices.Backward(s.told) {
		if read, ok := m.(*nodepb.ReadChannel); ok {
			if read.GetAfter() != after || read.GetAccount() != 77 {
				s.t.Errorf("asked %v, want after %d", read, after)
			}
			page.Tag = read.GetTag()
			s.g.Deliver(read.GetOrigin().GetConn(), page)
			s.g.Flush()
			s.maybeHibernate()
			return
		}
	}
	s.t.Fatal("no ReadChannel")
}

func (s *scene) update(m *nodepb.ChannelUpdate) {
	m.Group = "g_1"
	s.g.Deliver(gatewayID, m)
	s.g.Flush()
}

func (s *scene) sweepAndFlush() {
	s.g.Sweep()
	s.g.Flush()
}

// Every order is either written or named as skipped.
func TestSubscriptionCatchesUpThenFollows(t *testing.T) {
	s := newChannelScene(t)
	s.write(subscribeLine)
	s.channelPage(0, &nodepb.ChannelPage{Entries: posts(4), UpTo: 4, Last: 6})
	s.channelPage(4, &nodepb.ChannelPage{Entries: posts(6), UpTo: 6, Last: 6})
	s.expect(reading1, reading1, `< {"ref":3,"subscribed":{"group":"g_1","after":"3","last":"6"}}`, postLine(4),
		following1, `< {"subscribed":{"group":"g_1","after":"5","last":"6"}}`, postLine(6))

	s.update(&nodepb.ChannelUpdate{After: 6, Entries: posts(7, 8), UpTo: 8})
	s.update(&nodepb.ChannelUpdate{After: 6, Entries: posts(7), UpTo: 7}) // answers a repeated request
	s.update(&nodepb.ChannelUpdate{After: 8, Entries: posts(10), UpTo: 10})
	s.expect(postLine(7), postLine(8), following1, following1, `< {"subscribed":{"group":"g_1","after":"9","last":"10"}}`, postLine(10))

	s.write(`{"ref":4,"unsubscribe":{"group":"g_1"}}`)
	s.update(&nodepb.ChannelUpdate{After: 10, Entries: posts(11), UpTo: 11})
	s.expect("g_1: unpark", `< {"ref":4,"unsubscribed":{"group":"g_1"}}`)
	if s.g.Sweep(); !s.hibernate() {
		t.Error("a session without subscriptions stays awake")
	}
}

// The second session was checked later than the feed's position: it has post 2, and its user
// was added again after the removal.
func TestSessionsShareAFeed(t *testing.T) {
	s := newFeedScene(t)
	s.g.Opened(8, netip.Addr{}, frames.JSON, "good")
	s.g.Message(8, frames.JSON, []byte(`{"hello":{}}`+"\n"+subscribeLine))
	s.g.Deliver(8, &nodepb.Attached{Session: 6, Account: 77})
	s.g.Flush()
	s.trace = nil
	s.channelPage(0, &nodepb.ChannelPage{UpTo: 2, Last: 2, Removals: 1})
	s.expect(`< {"ref":3,"subscribed":{"group":"g_1","after":"2","last":"2"}}`)
	s.update(&nodepb.ChannelUpdate{After: 1, Entries: posts(2), UpTo: 2, Removed: []string{"alice"}})
	s.expect(postLine(2), following1, `< {"unsubscribed":{"group":"g_1","reason":"removed"}}`)

	// A page that is older than the feed's last removal proves nothing.
	s.write(subscribeLine)
	s.channelPage(0, &nodepb.ChannelPage{UpTo: 2, Last: 2})
	s.channelPage(2, &nodepb.ChannelPage{UpTo: 2, Last: 2, Removals: 1})
	s.trace = nil
	s.update(&nodepb.ChannelUpdate{After: 2, Removals: 1, Entries: posts(3), UpTo: 3})
	s.expect(postLine(3), postLine(3), following1)
	s.g.Closed(7)
	s.g.Closed(8)
	s.expect("alice: detach", "g_1: unpark", "alice: detach")
}

func TestGatewayBoundsItsOpenPages(t *testing.T) {
	s := newChannelScene(t)
	for conn := uint64(100); conn < 102+limits.ChannelReads; conn++ {
		s.g.Opened(conn, netip.Addr{}, frames.JSON, "good")
		s.g.Message(conn, frames.JSON, []byte(`{"hello":{}}`+"\n"+subscribeLine))
		s.g.Deliver(conn, &nodepb.Attached{Session: conn, Account: 77})
	}
	s.g.output.flush()
	s.trace = nil
	s.g.Flush()
	s.g.Flush()
	s.expect(slices.Repeat([]string{reading1}, limits.ChannelReads)...)
	s.g.Closed(100)
	s.g.Flush()
	s.expect("alice: detach", reading1)
}

func TestSlowSubscriberReadsTheLog(t *testing.T) {
	s := newFeedScene(t)
	s.pending = s.g.cfg.HighWater + 1
	s.update(&nodepb.ChannelUpdate{After: 1, Entries: posts(2), UpTo: 2})
	s.sweepAndFlush()
	s.expect("g_1: unpark")
	s.pending = 0
	s.g.Drained(7)
	s.g.Flush()
	s.channelPage(1, &nodepb.ChannelPage{Entries: posts(2, 3), UpTo: 3, Last: 3})
	s.expect(reading1, following1, postLine(2), postLine(3))
}

func TestChannelRequestsAreRepeated(t *testing.T) {
	for name, lose := range map[string]func(*scene){
		"changed":  func(s *scene) { s.g.LeaderChanged(is("g_1")) },
		"rejected": func(s *scene) { s.g.Lost(7, "g_1"); s.g.Lost(gatewayID, "g_1") },
		"overdue":  func(s *scene) { s.now = s.now.Add(followAgain) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newChannelScene(t)
			repeat := func() {
				s.sweepAndFlush()
				s.trace, s.noLeader = nil, true
				lose(s)
				s.sweepAndFlush()
				s.noLeader = false
				s.sweepAndFlush()
			}
			s.write(subscribeLine)
			repeat()
			s.reply(&nodepb.ChannelPage{Tag: 1, UpTo: 9, Last: 9}) // too late
			s.expect(reading1)
			s.channelPage(0, &nodepb.ChannelPage{UpTo: 1, Last: 1})
			repeat()
			s.expect(following1)
		})
	}
}

func TestRecheckEndsASubscription(t *testing.T) {
	for code, reason := range map[fault.Code]string{fault.PermissionDenied: "removed", fault.NotFound: "deleted"} {
		s := newFeedScene(t)
		s.update(&nodepb.ChannelUpdate{After: 1, Recheck: true})
		s.channelPage(1, &nodepb.ChannelPage{Fault: fault.New(code, "", "no")})
		s.expect("g_1: unpark", reading1, `< {"unsubscribed":{"group":"g_1","reason":"`+reason+`"}}`)
		s.write(subscribeLine)
		s.channelPage(0, &nodepb.ChannelPage{Fault: fault.New(code, "", "no")})
		s.expect(reading1, `< {"ref":3,"error":{"code":"`+string(code)+`"…`)
	}
}

func TestSubscribeIsRefused(t *testing.T) {
	s := newGroupScene(t, nil)
	s.write(`{"subscribe":{"group":"bob"}}`)
	s.expect(`< {"error":{"code":"invalid_argument","message":"subscribe.group: …`)

	s = newChannelScene(t)
	for i := range limits.Subscriptions + 1 {
		s.write(strings.Replace(subscribeLine, "g_1", fmt.Sprint("g_", i+1), 1))
	}
	s.write(subscribeLine)
	s.expect(reading1, `< {"ref":3,"error":{"code":"failed_precondition","reason":"too_many_subscriptions"…`, `< {"ref":3,"error":{"code":"rate_limited"…`)
}

// With more overdue feeds than one sweep asks for, the last ones must get their turn, or their posts would stop.
func TestEveryFeedAsksAgain(t *testing.T) {
	const many = 2 * limits.ChannelWritesRound
	s, asked := newScene(t, nil), map[string]bool{}
	for i := range many {
		s.g.feeds.join(&subscription{s: &session{}, group: fmt.Sprint("g_", i)}, 0)
	}
	s.g.users = tell(func(group string, _ nodepb.Input) error { asked[group] = true; return nil })
	for range 2 {
		s.now = s.now.Add(2 * followAgain)
		s.g.Sweep()
	}
	if len(asked) != many {
		t.Errorf("%d of %d feeds asked again", len(asked), many)
	}
}
