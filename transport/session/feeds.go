package session

import (
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// feeds follows each channel once, for all of the gateway's subscriptions that have caught up.
//
// A feed has one FollowChannel open, which names its position. It writes the answer to its
// sessions, and only then asks again. So a lost request or answer loses nothing, and a busy
// gateway gets more entries at a time instead of a queue.
type feeds struct {
	part
	conn    func() uint64 // stands for this gateway in the channels' actors
	byGroup map[string]*feed
	all     []*feed // the same, and ended ones until the sweep reaches them
	writing []*feed // have an update to write
}

type feed struct {
	group           string
	order, removals uint64 // the position, including that of update
	live            []*subscription
	byUser          map[string][]*subscription
	askAt           int64 // when to send FollowChannel again; see env.clock
	reread          reread

	// Set while an update is being written.
	update  *nodepb.ChannelUpdate
	waiting []*subscription
	encoded [frames.EventStream][]byte // the update's entries, for each encoding
	posts   int
	time    uint64 // of the last post
}

// followAgain is when an open FollowChannel is repeated, in case it was lost without notice.
const followAgain = 30 * time.Second

// UseID sets the source of the connection id under which the gateway follows channels.
// No session may have that id. Without it, the id is 0.
func (g *Gateway) UseID(conn func() uint64) { g.feeds.conn = conn }

// join adds a subscription whose membership was checked at a count of removals. It fails if
// the feed has passed an entry or a removal that the subscription has not seen.
func (fs *feeds) join(sub *subscription, removals uint64) bool {
	f, known := fs.byGroup[sub.group]
	if !known {
		f = &feed{group: sub.group, order: sub.order, removals: removals, byUser: map[string][]*subscription{}}
		fs.byGroup[f.group], fs.all = f, append(fs.all, f)
		fs.metrics.Feeds.Inc()
	}
	if sub.order < f.order || removals < f.removals {
		return false
	}
	sub.feed, sub.index, sub.removals = f, len(f.live), removals
	f.live, f.byUser[sub.s.user] = append(f.live, sub), append(f.byUser[sub.s.user], sub)
	if !known {
		fs.ask(f)
	}
	return true
}

// leave takes a subscription out of its feed, if it is in one. The last one ends the feed.
func (fs *feeds) leave(sub *subscription) {
	f, user := sub.feed, sub.s.user
	if f == nil {
		return
	}
	end := len(f.live) - 1
	f.live[sub.index], f.live[end].index = f.live[end], sub.index
	f.live[end], f.live, sub.feed = nil, f.live[:end], nil
	if f.byUser[user] = slices.DeleteFunc(f.byUser[user], func(other *subscription) bool { return other == sub }); len(f.byUser[user]) == 0 {
		delete(f.byUser, user)
	}
	if len(f.live) == 0 {
		delete(fs.byGroup, f.group)
		fs.metrics.Feeds.Dec()
		fs.tell(f.group, &nodepb.Unpark{Origin: &nodepb.Origin{Conn: fs.conn()}})
	}
}

func (fs *feeds) ask(f *feed) {
	f.askAt = fs.clock() + followAgain.Microseconds()
	if fs.users.Tell(f.group, &nodepb.FollowChannel{Conn: fs.conn(), After: f.order, Removals: f.removals}) != nil {
		f.askAt = 0
	}
}

// lost makes the next sweep repeat the request to a channel.
func (fs *feeds) lost(group string) {
	if f := fs.byGroup[group]; f != nil {
		f.askAt = 0
	}
}

func (fs *feeds) leaderChanged(affected func(id string) bool) {
	for _, f := range fs.all {
		if affected(f.group) {
			f.askAt = 0
		}
	}
}

// feedsPerSweep is how many feeds one sweep checks.
const feedsPerSweep = 16 * limits.ChannelWritesRound

// sweep repeats the requests that are lost or old. It continues where it stopped, so each feed has its turn.
func (fs *feeds) sweep() {
	asked := 0
	for left := min(len(fs.all), feedsPerSweep); left > 0 && asked < limits.ChannelWritesRound; left-- {
		f := pop(&fs.all)
		if len(f.live) == 0 {
			continue
		}
		fs.all = append(fs.all, f)
		if f.update == nil && f.askAt <= fs.clock() {
			asked++
			fs.ask(f)
		}
	}
}

// take starts writing the answer to a FollowChannel. The answer to a repeated or an earlier
// request does not match the feed's position.
func (fs *feeds) take(m *nodepb.ChannelUpdate) {
	f := fs.byGroup[m.GetGroup()]
	if f == nil || f.update != nil || m.GetAfter() != f.order || m.GetRemovals() != f.removals {
		return
	}
	if m.GetRecheck() {
		for _, sub := range slices.Clone(f.live) {
			fs.g.subscriptions.enqueue(sub)
		}
		return
	}
	if fs.readClock(); f.reread.needed(fs.at, m.GetEntries()) {
		fs.ask(f)
		return
	}
	f.update, f.order, f.removals = m, m.GetUpTo(), f.removals+uint64(len(m.GetRemoved()))
	if m.GetUpTo() > m.GetAfter() {
		f.waiting = slices.Clone(f.live)
	}
	f.posts = 0
	for _, e := range m.GetEntries() {
		if post := e.GetPost(); post != nil {
			f.posts, f.time = f.posts+1, post.GetTime()
		}
	}
	fs.writing = append(fs.writing, f)
}

// writeSome writes updates to a bounded number of sessions. The feeds take turns.
func (fs *feeds) writeSome() {
	if len(fs.writing) > 0 {
		fs.readClock()
	}
	for left, turns := limits.ChannelWritesRound, len(fs.writing); left > 0 && turns > 0; turns-- {
		f := pop(&fs.writing)
		n := min(left, len(f.waiting))
		fs.write(f, f.waiting[:n])
		if f.waiting, left = f.waiting[n:], left-max(n, 1); len(f.waiting) > 0 {
			fs.writing = append(fs.writing, f)
		} else {
			fs.finish(f)
		}
	}
}

func (fs *feeds) write(f *feed, subs []*subscription) {
	m, shared := f.update, 0
	for _, sub := range subs {
		switch s := sub.s; {
		case sub.feed != f || s.state != attached || sub.order >= f.order:
		case fs.g.subscriptions.full(s):
			fs.metrics.Lags.Inc()
			fs.g.subscriptions.enqueue(sub)
		case sub.order != m.GetAfter() || f.encode(s.enc) == nil:
			fs.g.subscriptions.write(sub, m.GetEntries(), f.order, f.order)
		default:
			if len(s.out) == 0 {
				fs.g.output.send(s, f.encoded[s.enc])
			} else {
				s.out = frames.AppendEncoded(s.out, s.enc, f.encoded[s.enc])
				fs.g.output.sendNow(s)
			}
			sub.order, s.after = f.order, max(s.after, f.time)
			shared++
		}
	}
	fs.metrics.Posts.Add(float64(shared * f.posts))
	fs.metrics.FramesOut.Add(float64(shared * len(m.GetEntries())))
}

// encode returns the frames of the update. It returns nil if an entry has expired or cannot
// be encoded, which subscriptions.write deals with.
func (f *feed) encode(enc frames.Encoding) []byte {
	m := f.update
	if f.encoded[enc] != nil || uint64(len(m.GetEntries())) != m.GetUpTo()-m.GetAfter() {
		return f.encoded[enc]
	}
	var out []byte
	for _, e := range m.GetEntries() {
		frame, err := frames.ChannelFrame(e)
		if err == nil {
			out, err = frames.Append(out, enc, frame)
		}
		if err != nil {
			return nil
		}
	}
	f.encoded[enc] = out
	return out
}

// finish ends the subscriptions of the users that the update removes, and asks for the next.
func (fs *feeds) finish(f *feed) {
	for i, user := range f.update.GetRemoved() {
		for _, sub := range slices.Clone(f.byUser[user]) {
			// A later check has found that the user was added again.
			if sub.removals > f.update.GetRemovals()+uint64(i) {
				continue
			}
			fs.g.subscriptions.end(sub)
			if sub.s.state == attached {
				fs.g.subscriptions.writeUnsubscribed(sub.s, 0, f.group, reasonRemoved)
			}
		}
	}
	f.update, f.waiting = nil, nil
	clear(f.encoded[:])
	if len(f.live) > 0 {
		fs.ask(f)
	}
}
