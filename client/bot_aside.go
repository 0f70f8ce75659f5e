package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

const (
	asideCapacity = 64 << 20
	asideSmallest = 4 << 10 // what a message counts as at least, which also limits their number

	// asideTrial tells a bad message from an outage. A message fails alone if it still fails after the
	// handler has succeeded for another message, at least this long after the first failure.
	asideTrial = 24 * time.Hour

	keyAside = core.KeyBot + "aside/" // + 16 decimal digits: JSON of task
)

// task is a message with what its attempts so far have left behind. The exported fields are stored.
type task struct {
	Message *Message `json:"message"`
	// Replies are the ids of the replies that are sent. The server forgets an id sooner than the attempts end.
	Replies []string  `json:"replies,omitempty"`
	Since   time.Time `json:"since"`
	// Timer is the seconds after which the message disappears, or 0. It is nil until they are known.
	Timer *uint32 `json:"timer,omitempty"`

	ticket   uint64 // the core's; 0 for a message from the store
	key      string
	size     int
	dueAt    time.Time
	attempts uint // since the start of the bot
	passed   bool // a later message of the conversation has succeeded, so no message waits for this task any more

	failsAlone bool // see asideTrial
}

// end returns when the message disappears or its sender's TTL ends, or 0.
func (t *task) end() Time {
	m := t.Message
	if t.Timer == nil || *t.Timer == 0 {
		return m.Expires
	}
	disappears := m.Time + Time(*t.Timer)*1000<<16
	return min(disappears, cmp.Or(m.Expires, disappears))
}

func (t *task) record() Record {
	value, _ := json.Marshal(t) // it cannot fail with these field types
	return Record{Key: t.key, Value: value}
}

func identityOf(m *Message) string { return m.Conversation.String() + " " + m.From.User + " " + m.ID }

// aside has the messages that a bot has set aside, because its handler keeps failing. They wait in
// the store, so that other messages can go on.
//
// Such a message stays unacked until a later one is done, or the acks hold up the bot. So a bot
// whose handler fails for all messages loses none if it is deployed again without its store.
type aside struct {
	client *Client

	mu       sync.Mutex
	tasks    map[Conversation][]*task // oldest first
	turns    []Conversation           // the keys of tasks; the one whose last turn is longest ago comes first
	busy     map[Conversation]bool    // the handler is at work there
	restored map[string]*task         // what the store had at the start; the server delivers the unacked ones again
	unacked  []uint64                 // tickets
	lastDone uint64                   // the highest ticket of a message that is done
	size     int
	sizes    map[string]int // by sender
	count    uint64

	succeededAt time.Time // the handler's last success
}

// loadAside makes all messages due, because a start may bring a repaired handler.
func loadAside(c *Client) (*aside, error) {
	var records map[string][]byte
	if _, err := c.request(context.Background(), request{inspect: func(m *core.Machine) { records = m.BotRecords() }}); err != nil {
		return nil, err
	}
	a := &aside{client: c, tasks: map[Conversation][]*task{}, busy: map[Conversation]bool{}, restored: map[string]*task{}, sizes: map[string]int{}}
	for _, key := range slices.Sorted(maps.Keys(records)) {
		if number, ok := strings.CutPrefix(key, keyAside); ok {
			t := &task{key: key}
			if json.Unmarshal(records[key], t) != nil || t.Message == nil {
				return nil, fmt.Errorf("%w: record %q", ErrStoreDamaged, key)
			}
			a.insertLocked(t, len(records[key]))
			a.restored[identityOf(t.Message)] = t
			a.count, _ = strconv.ParseUint(number, 10, 64)
		}
	}
	return a, nil
}

// write fails only if the client has stopped, which ends the run.
func (a *aside) write(records ...Record) error {
	var in core.KeepForBot
	for _, r := range records {
		in.Records = append(in.Records, core.Record(r))
	}
	return a.client.submit(context.Background(), "run", in)
}

// claim reserves a conversation for a new message, unless that message must wait behind others.
func (a *aside) claim(conv Conversation) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.busy[conv] || a.headLocked(conv) != nil {
		return false
	}
	a.busy[conv] = true
	return true
}

func (a *aside) release(conv Conversation) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.busy, conv)
}

// headLocked returns the task for which the conversation's later messages wait, or nil.
func (a *aside) headLocked(conv Conversation) *task {
	if i := slices.IndexFunc(a.tasks[conv], func(t *task) bool { return !t.passed }); i >= 0 {
		return a.tasks[conv][i]
	}
	return nil
}

// add reports whether there was room.
func (a *aside) add(t *task, pause time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.size >= asideCapacity {
		spare := a.spareLocked()
		if spare == nil {
			return false
		}
		m := spare.Message
		a.client.log().Error("a message is dropped, because too many are set aside", "conversation", m.Conversation, "id", m.ID)
		a.removeLocked(spare)
	}

	if m := t.Message; isDeletionOrTimer(m) {
		t.Timer = new(uint32(0))
	} else if isEncryptedDirect(m) {
		t.Timer = cmp.Or(a.notedTimer(m), new(uint32(0)))
	}
	a.count++
	t.key, t.Since, t.dueAt = fmt.Sprintf("%s%016d", keyAside, a.count), time.Now(), time.Now().Add(pause)
	record := t.record()
	if a.write(record) != nil {
		return false
	}
	a.insertLocked(t, len(record.Value))
	a.unacked = append(a.unacked, t.ticket)
	a.ackLocked(a.lastDone)
	return true
}

// spareLocked returns the task that makes way for a new task, or nil. If the largest sender fills a tenth of the room,
// that sender's oldest task goes, so that one user cannot stop the bot. Otherwise the oldest task that fails alone goes,
// so that bad messages do not stop the bot as they add up.
func (a *aside) spareLocked() (oldest *task) {
	isSpare := func(t *task) bool { return t.failsAlone }
	if largest := slices.Max(slices.Collect(maps.Values(a.sizes))); largest >= asideCapacity/10 {
		isSpare = func(t *task) bool { return a.sizes[t.Message.From.User] == largest }
	}
	for _, tasks := range a.tasks {
		if i := slices.IndexFunc(tasks, isSpare); i >= 0 && (oldest == nil || tasks[i].key < oldest.key) {
			oldest = tasks[i]
		}
	}
	return oldest
}

func (a *aside) resizeLocked(t *task, by int) {
	user := t.Message.From.User
	a.size += by
	if a.sizes[user] += by; a.sizes[user] == 0 {
		delete(a.sizes, user)
	}
}

func (a *aside) insertLocked(t *task, bytes int) {
	conv := t.Message.Conversation
	if len(a.tasks[conv]) == 0 {
		a.turns = append(a.turns, conv)
	}
	t.size = max(bytes, asideSmallest)
	a.tasks[conv] = append(a.tasks[conv], t)
	a.resizeLocked(t, t.size)
}

// recognize reports whether the store had this message at the start, and then takes over its ticket.
func (a *aside) recognize(again *task) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	t := a.restored[identityOf(again.Message)]
	if t == nil {
		return false
	}
	t.ticket, a.unacked = again.ticket, append(a.unacked, again.ticket)
	if !a.hasLocked(t) {
		a.lastDone = max(a.lastDone, t.ticket)
	}
	a.ackLocked(a.lastDone)
	return true
}

func (a *aside) hasLocked(t *task) bool { return slices.Contains(a.tasks[t.Message.Conversation], t) }

// ack takes the messages up to a ticket that are set aside, now and from now on.
func (a *aside) ack(upTo uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ackLocked(upTo)
}

func (a *aside) ackLocked(upTo uint64) {
	a.lastDone = max(a.lastDone, upTo)
	for _, ticket := range a.unacked {
		if ticket <= a.lastDone {
			a.client.finish(ticket)
		}
	}
	a.unacked = slices.DeleteFunc(a.unacked, func(ticket uint64) bool { return ticket <= a.lastDone })
}

// ackIfInTheWay takes the messages that are set aside, if the core will soon lend no more events.
func (a *aside) ackIfInTheWay() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.unacked) > 0 && a.client.lendsMuch() {
		a.ackLocked(slices.Max(a.unacked))
	}
}

func isDeletionOrTimer(m *Message) bool {
	if m.Kind != KindControl {
		return false
	}
	content, _ := m.Content()
	return content.GetDelete() != nil || content.GetTimer() != nil
}

func isEncryptedDirect(m *Message) bool { return m.Protection != Plain && m.Conversation.User != "" }

// notedTimer returns the timer of a message in an encrypted direct chat, or nil.
func (a *aside) notedTimer(m *Message) *uint32 {
	if !isEncryptedDirect(m) || isDeletionOrTimer(m) {
		return nil
	}
	found := make(chan *uint32, 1)
	inspect := func(machine *core.Machine) { found <- machine.DirectTimer(m.Conversation.User, uint64(m.Time)) }
	if _, err := a.client.request(context.Background(), request{inspect: inspect}); err != nil {
		return nil
	}
	return <-found
}

// apply obeys a deletion, and notes a direct chat's timer.
func (a *aside) apply(m *Message) {
	if !isDeletionOrTimer(m) {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	isTrusted, user := m.Protection == Plain || m.Protection == Encrypted, m.Conversation.User
	if content, _ := m.Content(); content.GetTimer() != nil {
		if isTrusted && user != "" {
			_ = a.client.submit(context.Background(), "run", core.KeepTimer{User: user, Seconds: content.GetTimer().GetSeconds(), Time: uint64(m.Time)})
		}
		return
	}

	a.removeLocked(slices.DeleteFunc(slices.Clone(a.tasks[m.Conversation]), func(t *task) bool {
		target := t.Message
		content, _ := target.Content()
		isMeant := target.ID == m.ReplyTo || content.GetEdit() != nil && target.ReplyTo == m.ReplyTo
		byAuthor := target.From.User == m.From.User && (isTrusted || target.Protection == m.Protection)
		byAdmin := m.Protection == Encrypted && m.RemovedBy != ""
		return !isMeant || !byAuthor && !byAdmin
	})...)
}

// expire removes the messages that have disappeared, or whose TTL has ended.
func (a *aside) expire() {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.client.ServerTime()
	if now.IsZero() {
		now = time.Now()
	}
	var expired []*task
	for _, tasks := range a.tasks {
		for _, t := range tasks {
			if end := t.end(); end != 0 && !now.Before(end.Wall()) {
				a.client.log().Warn("a message is dropped, because its ttl or timer has ended", "conversation", t.Message.Conversation, "id", t.Message.ID)
				expired = append(expired, t)
			}
		}
	}
	a.removeLocked(expired...)
}

// next returns the next task that is due, or nil, and reserves its conversation. The conversations
// take turns. head is the earlier task for which the due one waits, if there is one.
func (a *aside) next() (head, due *task) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	for turn, conv := range a.turns {
		i := slices.IndexFunc(a.tasks[conv], func(t *task) bool { return !t.dueAt.After(now) })
		if i < 0 || a.busy[conv] {
			continue
		}
		a.busy[conv], a.turns = true, append(slices.Delete(a.turns, turn, turn+1), conv)
		if head, due = a.headLocked(conv), a.tasks[conv][i]; head != nil && head.key < due.key {
			return head, due
		}
		return nil, due
	}
	return nil, nil
}

// update notes a task's timer and replies, and reports whether the task is still set aside.
func (a *aside) update(t *task, timer *uint32, replies []string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	isNews := len(replies) > len(t.Replies) || timer != nil && *timer != *cmp.Or(t.Timer, new(uint32(0)))
	t.Timer, t.Replies = timer, replies
	return a.hasLocked(t) && (!isNews || a.write(t.record()) == nil)
}

// postpone lets a task wait for half as long as it has waited so far.
func (a *aside) postpone(t *task) {
	const shortest, shortestBehind, longest = time.Second, 10 * time.Second, 15 * time.Minute
	a.mu.Lock()
	defer a.mu.Unlock()
	pause := min(max(time.Since(t.Since)/2, shortest), longest)
	if t != a.headLocked(t.Message.Conversation) {
		pause = max(pause, shortestBehind)
	}
	t.dueAt = time.Now().Add(pause)
	t.failsAlone = t.failsAlone || a.succeededAt.Sub(t.Since) >= asideTrial
}

func (a *aside) noteSuccess() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.succeededAt = time.Now()
}

// remove ends a task. An outage may have ended, so the conversation's waiting messages are due.
func (a *aside) remove(t *task) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, other := range a.tasks[t.Message.Conversation] {
		if !other.passed {
			other.dueAt, other.passed = time.Time{}, other.key < t.key
		}
	}
	a.removeLocked(t)
}

func (a *aside) removeLocked(tasks ...*task) {
	var records []Record
	for _, t := range tasks {
		conv := t.Message.Conversation
		i := slices.Index(a.tasks[conv], t)
		if i < 0 {
			continue
		}
		if a.tasks[conv] = slices.Delete(a.tasks[conv], i, i+1); len(a.tasks[conv]) == 0 {
			delete(a.tasks, conv)
			a.turns = slices.DeleteFunc(a.turns, func(other Conversation) bool { return other == conv })
		}
		a.resizeLocked(t, -t.size)
		a.ackLocked(t.ticket) // first, or a crash could bring the message back as a new one
		records = append(records, Record{Key: t.key})
	}
	if len(records) > 0 {
		_ = a.write(records...)
	}
}
