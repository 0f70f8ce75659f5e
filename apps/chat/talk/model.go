package talk

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

const (
	typingEvery = 3 * time.Second // how often a typing notice is repeated
	typingIdle  = 5 * time.Second // without a key press, the user has stopped typing
	typingShown = 8 * time.Second // without a notice, the peer has stopped typing
	watchedMost = 50              // most users whose presence is followed
)

// Model is all that the chat knows. One goroutine owns it.
type Model struct {
	// Me is the user.
	Me string
	// Link is the state of the connection.
	Link Link
	// Now is the time of the last event that had one.
	Now time.Time
	// Open is the conversation that the user has turned to; may be empty.
	Open string
	// ByLines is set in line mode, where sending must not clear the draft.
	ByLines bool
	// Approval says what to do while a device of the user waits for approval; may be empty.
	Approval string
	// TimersOwed has the last TimerOwed.From of each conversation.
	TimersOwed map[string]uint64

	conversations map[string]*Conversation
	names         map[string]plain.Text
	presence      map[string]Presence
	watched       []string
	bots          map[string]bool
	focus         Focus
	serverAhead   time.Duration
	early         []Arrived // oldest first; see early.go

	loose       draft     // the input's text while no conversation is open
	typingSent  time.Time // zero: not typing, as far as the other side knows
	typedLast   time.Time
	typingWhere string
}

// New returns an empty model.
func New(me string) *Model {
	return &Model{Me: me, bots: map[string]bool{}, TimersOwed: map[string]uint64{}, conversations: map[string]*Conversation{}, names: map[string]plain.Text{}, presence: map[string]Presence{}}
}

// Step takes an event and says what to do about it.
func (m *Model) Step(e Event) []Effect {
	switch e := e.(type) {
	case Arrived:
		return m.arrived(e)
	case Noted:
		return m.noted(e)
	case Listed:
		return m.listed(e)
	case Paged:
		return m.paged(e)
	case Cleared:
		return m.cleared(e)
	case IsBot:
		m.bots[e.User] = true
	case Imported:
		return m.imported(e)
	case LockChanged:
		return m.lockChanged(e)
	case ApprovalChanged:
		return m.approvalChanged(e)
	case Queued:
		m.queued(e)
	case Composed:
		m.composed(e)
	case Settled:
		return m.settled(e)
	case Delayed:
		return m.delayed(e)
	case Absent:
		return m.absent(e)
	case Returned:
		return m.returned(e)
	case Receipt:
		return m.receipt(e)
	case Readability:
		return m.readability(e)
	case ReadHere:
		c := m.at(e.Conversation)
		c.read = max(c.read, e.Order)
	case Drafted:
		d := m.draft(e.Conversation)
		d.text, d.saved = e.Text, e.Text
	case Dropped:
		m.drop(e)
	case Named:
		if m.names[e.User] != e.Name {
			m.names[e.User] = e.Name
			return []Effect{Save{e}}
		}
	case Presence:
		m.presence[e.User] = e
	case Typing:
		m.typing(e)
	case LinkChanged:
		return m.linkChanged(e)
	case Drained:
		if m.Link.State == CatchingUp {
			m.Link.State = Online
		}
		return m.watch()
	case Opened:
		return m.opened(e)
	case FocusChanged:
		m.focus = e.Focus
		return m.markRead()
	case Typed:
		return m.typed(e)
	case Submitted:
		return m.submitted(e)
	case TookBack:
		return m.tookBack(e)
	case Ticked:
		return m.ticked(e)
	}
	return m.stepTimers(e)
}

// at returns the conversation with a peer, and creates it if needed.
func (m *Model) at(peer string) *Conversation {
	c := m.conversations[peer]
	if c == nil {
		c = &Conversation{Peer: peer, typing: map[string]time.Time{}, known: map[lineKey]bool{}, unreadable: map[string][]string{}}
		m.conversations[peer] = c
	}
	return c
}

// draft of a conversation, or of none where peer is empty.
func (m *Model) draft(peer string) *draft {
	if peer == "" {
		return &m.loose
	}
	return &m.at(peer).draft
}

// Draft returns a conversation's draft; an empty peer means no open conversation.
func (m *Model) Draft(peer string) string {
	if c := m.conversations[peer]; c != nil {
		return c.draft.text
	}
	return m.loose.text
}

func (m *Model) arrived(e Arrived) []Effect {
	if isRepair := m.at(e.Conversation).placeholder(e.From, e.ID) != nil; !e.Paged && !isRepair {
		m.noteOrder(e.Conversation, e.From, e.rank())
	}
	if e.Body.isChange() && e.Body.Warning() != "" || m.lacksRight(e) {
		e.Body.Kind = "ignored " + e.Body.Kind // it becomes a line of its own
	}
	if e.Body.isChange() {
		return append(m.keepIfEarly(e), m.changeArrived(e)...)
	}
	c := m.at(e.Conversation)
	adopted := m.adoptMissedTimer(c, e)
	e, pagedChanges := c.takeOver(e)
	l := &Line{ID: e.ID, From: e.From, Device: e.Device, Order: e.Order, Time: e.Time, Body: e.Body, Number: e.Number, paged: e.Paged}
	if !c.insert(l) {
		return append(adopted, m.replace(c, e)...)
	}
	c.Writing = slices.DeleteFunc(c.Writing, func(w *Line) bool { return w.From == e.From && w.ID == e.ID })
	if e.Paged {
		return []Effect{Save{e}}
	}
	if e.OpensPast {
		c.Past.restart()
	}
	delete(c.typing, e.From)
	out := slices.Concat(adopted, []Effect{Save{e}, Moved{c, l, c.State(l, m.Me)}})
	for _, change := range pagedChanges {
		out = append(out, m.Step(change)...)
	}
	out = append(out, m.applyEarly(e)...)
	out = append(out, m.markRead()...)
	return append(out, m.watch()...)
}

func (m *Model) queued(e Queued) {
	c := m.at(e.Conversation)
	if _, l := c.pending(e.ID); l != nil || c.known[lineKey{m.Me, e.ID}] {
		return
	}
	c.addPending(&Line{ID: e.ID, From: m.Me, At: e.At, Body: Body{Text: plain.Clean(e.Text)}, typed: e.Text})
}

func (m *Model) settled(e Settled) []Effect {
	c := m.at(e.Conversation)
	i, l := c.pending(e.ID)
	if l == nil || l.failed {
		return nil
	}
	l.Why, l.RetryAt = e.Refusal, time.Time{}
	if e.Refusal != "" {
		l.failed = true
		return []Effect{Save{e}, Moved{c, l, Failed}}
	}
	c.Pending = slices.Delete(c.Pending, i, i+1)
	m.noteOrder(c.Peer, m.Me, rank{e.Order, e.Time})
	if e.Rewritten != nil {
		l.Body = *e.Rewritten
	}
	if l.Body.isChange() {
		return append([]Effect{Save{e}}, m.change(c, Arrived{Conversation: c.Peer, ID: l.ID, From: m.Me, Order: e.Order, Time: e.Time, Body: l.Body})...)
	}
	l.Order, l.Time, l.typed, l.content = e.Order, e.Time, "", nil
	l.Body.Protection, l.Body.Lifetime = e.Protection, e.Lifetime
	c.insert(l)
	out := []Effect{Save{e}, Moved{c, l, c.State(l, m.Me)}}
	for _, change := range l.early {
		out = append(out, m.change(c, change)...)
	}
	l.early = nil
	return out
}

func (m *Model) delayed(e Delayed) []Effect {
	c := m.at(e.Conversation)
	_, l := c.pending(e.ID)
	if l == nil || l.failed {
		return nil
	}
	news := l.Why != e.Why
	l.Why, l.RetryAt = e.Why, e.RetryAt
	if !news {
		return nil
	}
	return []Effect{Moved{c, l, Waiting}}
}

func (m *Model) receipt(e Receipt) []Effect {
	c := m.at(e.Conversation)
	if e.By == m.Me {
		if e.ReadUpTo <= c.readElsewhere {
			return nil
		}
		c.read, c.readElsewhere = max(c.read, e.ReadUpTo), e.ReadUpTo
		return []Effect{Save{e}}
	}
	out := []Effect{Save{e}}
	before := make([]State, len(c.Lines))
	for i, l := range c.Lines {
		before[i] = c.State(l, m.Me)
	}
	lost := c.lostChanges(m.Me)
	c.addUndelivered(e.Undelivered)
	out = append(out, c.newlyLost(lost, m.Me)...)
	c.delivered = max(c.delivered, e.Delivered)
	c.seen = max(c.seen, e.ReadUpTo)
	for i, l := range c.Lines {
		if s := c.State(l, m.Me); s != before[i] {
			out = append(out, Moved{c, l, s})
		}
	}
	return out
}

func (m *Model) drop(e Dropped) {
	c := m.at(e.Conversation)
	if i, l := c.pending(e.ID); l != nil {
		c.Pending = slices.Delete(c.Pending, i, i+1)
	}
	if len(c.Unsettled()) == 0 {
		c.absence = nil
	}
}

func (m *Model) typing(e Typing) {
	m.advance(e.At)
	c := m.conversations[e.Conversation]
	if c == nil || e.From == m.Me {
		return // a stranger's typing opens no conversation
	}
	if e.ID != "" && c.Knows(e.From, e.ID) {
		return
	}
	c.write(e)
	if e.On {
		c.typing[e.From] = e.At.Add(typingShown)
	} else {
		delete(c.typing, e.From)
	}
}

func (m *Model) linkChanged(e LinkChanged) []Effect {
	m.Link = e.Link
	if e.Link.State == Online || e.Link.State == CatchingUp {
		return m.watch()
	}
	// Presence and typing are unknown without a connection.
	m.typingSent = time.Time{}
	clear(m.presence)
	for _, c := range m.conversations {
		clear(c.typing)
		c.Writing = nil
	}
	return nil
}

func (m *Model) opened(e Opened) []Effect {
	m.advance(e.At)
	if e.Conversation == m.Open {
		return nil
	}
	out := m.stopTyping()
	if m.Open == "" && m.loose.text != "" {
		// The text was typed before a recipient was chosen.
		d := m.draft(e.Conversation)
		d.text, m.loose.text = strings.TrimSuffix(m.loose.text+"\n"+d.text, "\n"), ""
		out = append(out, m.saveDraft(e.Conversation)...)
	}
	out = append(out, m.saveDraft(m.Open)...)
	m.Open = e.Conversation
	if m.Open == "" {
		return out
	}
	if c := m.at(m.Open); c.Active().IsZero() {
		c.touched = e.At
	}
	if !IsGroup(m.Open) && m.names[m.Open] == "" {
		out = append(out, Learn{m.Open})
	}
	out = append(out, m.markRead()...)
	return append(out, m.watch()...)
}

func (m *Model) typed(e Typed) []Effect {
	m.advance(e.At)
	d := m.draft(m.Open)
	if d.text == e.Text {
		return nil
	}
	d.text = e.Text
	if m.Open == "" {
		return nil
	}
	if strings.TrimSpace(e.Text) == "" || strings.HasPrefix(e.Text, "/") {
		return m.stopTyping()
	}
	m.typedLast = e.At
	if m.Link.State != Online && m.Link.State != CatchingUp {
		return nil
	}
	if !m.typingSent.IsZero() && e.At.Sub(m.typingSent) < typingEvery {
		return nil
	}
	m.typingSent, m.typingWhere = e.At, m.Open
	return []Effect{SendTyping{m.Open, true}}
}

// stopTyping sends a stop notice, if the peer was told that the user is typing.
func (m *Model) stopTyping() []Effect {
	if m.typingSent.IsZero() {
		return nil
	}
	m.typingSent = time.Time{}
	return []Effect{SendTyping{m.typingWhere, false}}
}

// saveDraft of a conversation, where it changed.
func (m *Model) saveDraft(peer string) []Effect {
	d := m.draft(peer)
	if d.text == d.saved {
		return nil
	}
	d.saved = d.text
	return []Effect{Save{Drafted{peer, d.text}}}
}

func (m *Model) submitted(e Submitted) []Effect {
	m.advance(e.At)
	q := Queued(e)
	m.queued(q)
	c := m.at(e.Conversation)
	l := c.Pending[len(c.Pending)-1]
	out := append([]Effect{Save{q}}, c.dispatch(l)...)
	if e.Conversation == m.Open && !m.ByLines {
		c.draft.text = ""
		out = append(out, m.stopTyping()...)
		out = append(out, m.saveDraft(m.Open)...)
	}
	return append(out, m.watch()...)
}

func (m *Model) tookBack(e TookBack) []Effect {
	c := m.conversations[e.Conversation]
	if c == nil {
		return nil
	}
	_, l := c.pending(e.ID)
	if l == nil || !c.mayTakeBack(l) {
		return nil
	}
	if m.ByLines { // it is shown, and typed anew
		m.drop(Dropped(e))
		return []Effect{Save{Dropped(e)}, Restore{e.Conversation, l.typed}}
	}
	text := l.typed
	if c.draft.text != "" {
		text += "\n" + c.draft.text
	}
	m.drop(Dropped(e))
	// Save the draft first, so that a crash in between duplicates the text instead
	// of losing it.
	c.draft = draft{text, text}
	return []Effect{Save{Drafted{e.Conversation, text}}, Save{Dropped(e)}, Restore{e.Conversation, text}}
}

func (m *Model) ticked(e Ticked) []Effect {
	m.advance(e.At)
	for _, c := range m.conversations {
		c.Writing = slices.DeleteFunc(c.Writing, func(l *Line) bool { return e.At.Sub(l.At) >= typingShown })
	}
	var out []Effect
	if !m.typingSent.IsZero() && e.At.Sub(m.typedLast) >= typingIdle {
		out = m.stopTyping()
	}
	return append(out, m.saveDraft(m.Open)...)
}

func (m *Model) advance(at time.Time) {
	if at.After(m.Now) {
		m.Now = at
	}
}

// markRead marks what the user sees.
func (m *Model) markRead() []Effect {
	c := m.conversations[m.Open]
	if c == nil || m.focus != AtNewest {
		return nil
	}
	return m.Read(m.Open)
}

// Read marks a conversation as read, as if it had been looked at.
func (m *Model) Read(peer string) []Effect {
	c := m.conversations[peer]
	if c == nil {
		return nil
	}
	top := c.newest(m.Me)
	c.listed.Unread = 0
	if top <= c.read {
		return nil
	}
	c.read = top
	return []Effect{Save{ReadHere{peer, top}}, MarkRead{peer, top}}
}

// watch follows the most recent peers, if that set changed.
func (m *Model) watch() []Effect {
	if m.Link.State != Online {
		return nil // while much arrives, the list would change with each message
	}
	var users []string
	for _, c := range m.List() {
		if !IsGroup(c.Peer) && c.Peer != m.Me && len(users) < watchedMost {
			users = append(users, c.Peer)
		}
	}
	slices.Sort(users)
	if slices.Equal(users, m.watched) {
		return nil
	}
	m.watched = users
	return []Effect{Watch{users}}
}

// List is the conversations, the most recently active first. It leaves out those that have only
// receipts, which the encryption's own messages cause.
func (m *Model) List() []*Conversation {
	all := slices.SortedFunc(maps.Values(m.conversations), func(a, b *Conversation) int {
		return cmp.Or(b.Active().Compare(a.Active()), strings.Compare(a.Peer, b.Peer))
	})
	return slices.DeleteFunc(all, func(c *Conversation) bool {
		return len(c.Lines)+len(c.Pending) == 0 && c.touched.IsZero() && c.draft.text == "" && c.Peer != m.Open
	})
}

// Conversation with a peer, or nil.
func (m *Model) Conversation(peer string) *Conversation { return m.conversations[peer] }

// Name returns a user's display name, or empty.
func (m *Model) Name(user string) plain.Text { return m.names[user] }

// Presence of a user, and whether it is known.
func (m *Model) Presence(user string) (Presence, bool) {
	p, ok := m.presence[user]
	return p, ok
}

// Unsent counts the outgoing lines that have no result yet.
func (m *Model) Unsent() int {
	n := 0
	for _, c := range m.conversations {
		n += len(c.Unsettled())
	}
	return n
}

// Unfinished counts the outgoing lines that are unsent or refused, and the drafts that are no command.
func (m *Model) Unfinished() (lines, drafts int) {
	for _, c := range m.conversations {
		lines += len(c.Pending)
		if text := strings.TrimSpace(c.draft.text); text != "" && !strings.HasPrefix(text, "/") {
			drafts++
		}
	}
	return lines, drafts
}

// InFlight counts the unsent lines that are not delayed.
func (m *Model) InFlight() int {
	n := 0
	for _, c := range m.conversations {
		for _, l := range c.Pending {
			if c.State(l, m.Me) == WaitsHere {
				n++
			}
		}
	}
	return n
}

// Leave returns the effects to perform before the chat exits.
func (m *Model) Leave() []Effect {
	return append(m.stopTyping(), m.saveDraft(m.Open)...)
}
