package talk

import (
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

// State is how far a line has got.
type State uint8

// The states of a line. Received marks a line from another user. Undecryptable marks one
// that a recipient has got and cannot read. Unconfirmed marks one that the server has forgotten
// in a restore, so that it may or may not have arrived.
const (
	Received State = iota
	WaitsHere
	Waiting
	Failed
	Sent
	Delivered
	Seen
	Expired
	Undecryptable
	Unconfirmed
)

// String is the state in a word.
func (s State) String() string {
	return [...]string{"received", "queued", "waiting", "refused", "sent", "delivered", "read", "expired", "unreadable", "unconfirmed"}[s]
}

// Line is one message on the screen.
type Line struct {
	ID, From string
	Device   uint32
	Order    uint64
	Time     uint64    // the server's; 0 while there is none
	At       time.Time // when it was typed, for a line without Time
	Body     Body
	// Number names a message in commands. It counts the conversation's messages as this
	// device got them, and is 0 for a pending line and for a change of a group.
	Number    int
	Edited    uint64 // the server's time of the last edit, or 0
	Reactions []Reaction
	// Why it waits or was refused, and when it is tried again.
	Why     string
	RetryAt time.Time

	// Writing marks a message that its sender is still writing.
	Writing bool

	editOrder uint64 // of the last edit

	paged   bool   // only the server's history has brought it
	undone  bool   // the server has given its order again
	typed   string // as it was typed, while it has no result
	boundTo string // see Post.SafetyNumber
	failed  bool
	content *Composed // what to send, while it has no result; nil for plain text
	early   []Arrived // changes that arrived before its result, or while it was unreadable
	own     []Arrived // the user's latest change of each kind, which a recipient may report
}

// Wall is the line's time of day.
func (l *Line) Wall() time.Time {
	if l.Time == 0 {
		return l.At
	}
	return time.UnixMilli(int64(l.Time >> 16))
}

// before is the order of lines that every device agrees on.
func (l *Line) before(o *Line) bool {
	switch {
	case l.Time != o.Time:
		return l.Time < o.Time
	case l.From != o.From:
		return l.From < o.From
	default:
		return l.Order < o.Order
	}
}

// Display returns the body as it is shown.
func (b Body) Display() plain.Text {
	switch {
	case b.Kind == "" || b.Kind == KindEvent:
		return b.Text
	case b.Size == 0:
		head := "[" + strings.TrimSpace(b.Kind+" "+string(b.Label)) + "] "
		return plain.Text(strings.TrimSuffix(head+string(b.Text), " "))
	case b.Size < 1<<10:
		return plain.Text(fmt.Sprintf("[%s, %d bytes]", b.Kind, b.Size))
	default:
		return plain.Text(fmt.Sprintf("[%s, %d KB]", b.Kind, (b.Size+1<<9)>>10))
	}
}

// Conversation with one user, or in one group.
type Conversation struct {
	// Peer is the user's or the group's id.
	Peer string
	// Lines are the lines that the server accepted, in order.
	Lines []*Line
	// Pending are the outgoing lines that it has not accepted, in the order typed.
	Pending []*Line
	// Lock says whether the next message would be encrypted.
	Lock Lock
	// Writing has the messages that others are writing, one for each user.
	Writing []*Line
	Past    Past

	draft           draft
	absence         *Absent // set while the unsent lines wait for the user
	delivered, seen uint64  // watermarks of the other side, in one's own orders
	undelivered     []Range
	unreadable      map[string][]string // by the id of one's own line: who cannot read it, sorted
	read            uint64              // how far one has read oneself
	readElsewhere   uint64              // how far the user's other devices have
	newestRank      [2]rank             // see noteOrder
	touched         time.Time
	typing          map[string]time.Time // until when
	known           map[lineKey]bool
	numbered        int     // the highest Line.Number
	timers          []*Line // oldest first; they outlast Lines
	listed          Listed
	keptUpTo        uint64 // see Kept
}

// draft is the text of an input, and its last saved version.
type draft struct{ text, saved string }

// lineKey tells messages apart. The id alone would let one user hide another's
// message by sending its id.
type lineKey struct{ from, id string }

// linesKept is the minimum number of lines kept per conversation. Up to half as many
// again are allowed, so that trimming is rare.
const linesKept = 1000

// insert adds a line in its place, and says whether it was new.
func (c *Conversation) insert(l *Line) bool {
	k := lineKey{l.From, l.ID}
	if c.known[k] {
		return false
	}
	c.known[k] = true
	c.noteTimer(l)
	if l.Number == 0 && !l.IsEvent() {
		l.Number = c.numbered + 1
	}
	c.numbered = max(c.numbered, l.Number)
	at := sort.Search(len(c.Lines), func(i int) bool { return l.before(c.Lines[i]) })
	c.Lines = slices.Insert(c.Lines, at, l)
	if !l.paged && len(c.Lines) > linesKept*3/2 {
		c.trim()
	}
	return true
}

// trim drops the oldest lines if there are too many. Paged ones do not count, so they displace no others.
func (c *Conversation) trim() {
	own := slices.DeleteFunc(slices.Clone(c.Lines), func(l *Line) bool { return l.paged })
	if len(own) > linesKept*3/2 {
		old := slices.Index(c.Lines, own[len(own)-linesKept])
		c.remove(func(*Line) bool { old--; return old >= 0 })
		c.Past.restart()
	}
}

func (c *Conversation) remove(match func(*Line) bool) {
	c.Lines = slices.DeleteFunc(c.Lines, func(l *Line) bool {
		if !match(l) {
			return false
		}
		delete(c.known, lineKey{l.From, l.ID})
		return true
	})
}

// pending returns the pending line with this id.
func (c *Conversation) pending(id string) (int, *Line) {
	for i, l := range c.Pending {
		if l.ID == id {
			return i, l
		}
	}
	return -1, nil
}

// Unread counts the unread lines from users other than me.
func (c *Conversation) Unread(me string) int {
	var listed, later int // the server's count covers only the first
	for _, l := range c.Lines {
		switch {
		case !c.isUnread(l, me):
		case l.Order <= c.listed.Order:
			listed++
		default:
			later++
		}
	}
	if c.read < c.listed.Order {
		listed = max(listed, c.listed.Unread)
	}
	return listed + later
}

// newest is the highest order of what others wrote.
func (c *Conversation) newest(me string) uint64 {
	var top uint64
	for _, l := range c.Lines {
		if l.From != me && !l.IsEvent() && !l.doubtful() && !l.undone {
			top = max(top, l.Order)
		}
	}
	return top
}

// State returns the state of a line, as user me sees it.
func (c *Conversation) State(l *Line, me string) State {
	switch {
	case l.From != me:
		return Received
	case l.failed:
		return Failed
	case l.Time == 0 && l.Why != "":
		return Waiting
	case l.Time == 0:
		return WaitsHere
	case len(c.CannotRead(l)) > 0:
		return Undecryptable
	}
	for _, r := range c.undelivered {
		if r.First <= l.Order && l.Order <= r.Last {
			return r.stateOf(l.Order)
		}
	}
	switch {
	case slices.ContainsFunc(c.LostChanges(l, me), LostChange.isEdit):
		return Sent // the receipts are for a text that is no longer shown
	case min(c.seen, c.delivered) >= l.Order: // a read can pass a message that waits for a lost device
		return Seen
	case c.delivered >= l.Order:
		return Delivered
	default:
		return Sent
	}
}

// stateOf returns the state of an order in an undelivered range. A restore skips to a multiple of
// eraSpan, and lists the orders that it has skipped.
func (r Range) stateOf(order uint64) State {
	const firstRestored, eraSpan = 1 << 42, 1 << 22
	if r.Last >= firstRestored && order/eraSpan < r.Last/eraSpan {
		return Unconfirmed
	}
	return Expired
}

// Active is when something last happened in the conversation.
func (c *Conversation) Active() time.Time {
	t := c.touched
	if n := len(c.Lines); n > 0 && c.Lines[n-1].Wall().After(t) {
		t = c.Lines[n-1].Wall()
	}
	if n := len(c.Pending); n > 0 && c.Pending[n-1].At.After(t) {
		t = c.Pending[n-1].At
	}
	return t
}

// Typing are those who type at that moment, sorted.
func (c *Conversation) Typing(now time.Time) []string {
	var who []string
	for user, until := range c.typing {
		if now.Before(until) {
			who = append(who, user)
		}
	}
	slices.Sort(who)
	return who
}

// mayTakeBack reports whether a pending line is outside the SDK's queue.
func (c *Conversation) mayTakeBack(l *Line) bool { return l.failed || c.IsAbsent() }

// Failed is the newest line that was refused or waits for an absent user, or nil.
func (c *Conversation) Failed() *Line {
	for _, l := range slices.Backward(c.Pending) {
		if c.mayTakeBack(l) {
			return l
		}
	}
	return nil
}

// Unsettled are one's own lines that have no result yet: id and text as typed.
func (c *Conversation) Unsettled() []Post {
	var posts []Post
	for _, l := range c.Pending {
		if !l.failed {
			posts = append(posts, c.post(l))
		}
	}
	return posts
}

// Knows reports whether a line of that user has this id, with or without a result.
func (c *Conversation) Knows(user, id string) bool {
	_, l := c.pending(id)
	return l != nil && l.From == user || c.known[lineKey{user, id}]
}
