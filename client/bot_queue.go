package client

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	shortestBackoff = time.Second
	longestBackoff  = 15 * time.Minute

	// An outage and a poison message look alike until the handler succeeds for another message. A bot
	// without other traffic takes a message for poison once it has failed for this long.
	longestHold = time.Hour
	// A message that still fails while others succeed this much later may be dropped from a full queue.
	poisonRetention = 24 * time.Hour
)

// task is a message that is not done yet. The exported fields are stored.
type task struct {
	Message *Message `json:"message"`
	// Replies are the ids of the replies that are sent. The server forgets an id sooner than the attempts end.
	Replies []string `json:"replies,omitempty"`
	// Since is the time of the first failure.
	Since time.Time `json:"since,omitzero"`
	// Timer is the seconds after which the message disappears, or 0. It is nil until they are known.
	Timer *uint32 `json:"timer,omitempty"`

	number    uint64 // in the order of arrival; its key in the store
	ticket    uint64 // the core's; 0 for a message from the store
	size      int    // 0 unless it is stored
	arrivedAt time.Time
	failedAt  time.Time // the latest failure since the start of the bot
	dueAt     time.Time
	attempts  uint // since the start of the bot

	isDone       bool // it has left the queue
	isDeleted    bool // by its author, so it must not be stored
	isPassed     bool // a later message of the conversation has succeeded, so none waits for this one any more
	isPoison     bool // mayPass held before its last failure
	isExpendable bool // see poisonRetention
}

func (t *task) hasFailed() bool { return !t.Since.IsZero() }
func (t *task) isStored() bool  { return t.size > 0 }
func (t *task) sender() string  { return t.Message.From.User }

// queue has a bot's messages from their arrival until they are done, and decides which one is next.
// bot_store.go says when a message is also in the store. web/client/src/bot-queue.ts has the same rules.
type queue struct {
	client *Client

	mu          sync.Mutex
	tasks       map[Conversation][]*task // oldest first
	turns       []Conversation           // the keys of tasks; the one whose last turn is longest ago comes first
	running     map[Conversation]*task
	count       uint64
	succeededAt time.Time // the latest start of an attempt that has succeeded

	unacked  []*task         // by ticket
	lastDone uint64          // the highest ticket of a message that is done
	restored map[string]bool // the identities of what the store had at the start; the server delivers the unacked ones again
	size     int
	sizes    map[string]int // by sender
	warnedAt time.Time      // of a full queue
}

func identityOf(m *Message) string { return m.Conversation.String() + " " + m.From.User + " " + m.ID }

// add takes a message that the core has lent.
func (q *queue) add(m *Message, ticket uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	t := &task{Message: m, ticket: ticket, arrivedAt: time.Now()}
	if q.restored[identityOf(m)] {
		tasks := q.tasks[m.Conversation]
		i := slices.IndexFunc(tasks, func(stored *task) bool { return stored.Message.ID == m.ID && stored.sender() == m.From.User })
		if i < 0 {
			t.isDone, q.lastDone = true, ticket
		} else {
			t, tasks[i].ticket = tasks[i], ticket
		}
	} else {
		if head := q.headOf(m.Conversation); head != nil {
			head.dueAt = head.failedAt.Add(shortestBackoff) // the outage may have ended
		}
		t.number = q.count + 1
		q.insert(t)
	}
	q.unacked = append(q.unacked, t)
}

func (q *queue) insert(t *task) {
	conv := t.Message.Conversation
	if len(q.tasks[conv]) == 0 {
		q.turns = append(q.turns, conv)
	}
	q.tasks[conv], q.count = append(q.tasks[conv], t), t.number
}

// headOf returns the task for which the conversation's later messages wait, or nil.
func (q *queue) headOf(conv Conversation) *task {
	if i := slices.IndexFunc(q.tasks[conv], func(t *task) bool { return !t.isPassed }); i >= 0 {
		return q.tasks[conv][i]
	}
	return nil
}

// mayPass reports whether a task seems to fail by itself, and not because of an outage.
func (t *task) mayPass(succeededAt time.Time) bool {
	return t.hasFailed() && (succeededAt.After(t.Since) || time.Since(t.Since) >= longestHold)
}

// next returns a task that is due, or nil, and reserves its conversation. The conversations take turns.
// head is the failing task behind which the due one waits, if there is one.
func (q *queue) next(mayRetry bool) (head, due *task) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.running) >= botHandlers {
		return nil, nil
	}
	// Retries and a sender's further conversations share half of the handlers, so that the others stay free.
	senders, shared := map[string]bool{}, 0
	for _, t := range q.running {
		if t.hasFailed() || senders[t.sender()] {
			shared++
		}
		senders[t.sender()] = senders[t.sender()] || !t.hasFailed()
	}

	now := time.Now()
	for turn, conv := range q.turns {
		if q.running[conv] != nil {
			continue
		}
		if head, due = q.dueIn(conv, now); due == nil {
			continue
		}
		first := cmp.Or(head, due)
		isRetry := first.hasFailed()
		needsSharedHandler := isRetry || senders[first.sender()]
		lacksHandler := needsSharedHandler && shared >= botHandlers/2
		if isRetry && !mayRetry || lacksHandler {
			continue
		}
		q.running[conv], q.turns = first, append(slices.Delete(q.turns, turn, turn+1), conv)
		return head, due
	}
	return nil, nil
}

func (q *queue) dueIn(conv Conversation, now time.Time) (head, due *task) {
	for _, t := range q.tasks[conv] {
		if !t.dueAt.After(now) {
			return head, t
		}
		if head == nil && !t.isPassed {
			if head = t; !head.mayPass(q.succeededAt) {
				break
			}
		}
	}
	return nil, nil
}

func (q *queue) release(conv Conversation) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.running, conv)
}

func (q *queue) isBusy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.running) > 0
}

func (q *queue) lastSuccess() time.Time {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.succeededAt
}

// succeed ends a task. An outage may have ended, so the conversation's waiting messages are due.
func (q *queue) succeed(t *task, began time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if began.After(q.succeededAt) {
		q.succeededAt = began
	}
	for _, other := range q.tasks[t.Message.Conversation] {
		if other.isPassed || !other.hasFailed() {
			continue
		}
		if other.isPassed = other.number < t.number; !other.isPassed {
			other.dueAt, other.isPoison, other.isExpendable = time.Time{}, false, false
		}
	}
	q.remove(t)
}

// fail lets a task wait for half as long as it has been failing. succeededAt is from before the attempt.
func (q *queue) fail(t *task, replies []string, succeededAt time.Time, timeToLive time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	isNews := !t.hasFailed() || len(replies) > 0
	t.Since, t.Replies = cmp.Or(t.Since, time.Now()), slices.Concat(t.Replies, replies)
	t.failedAt = time.Now()
	t.dueAt = t.failedAt.Add(min(max(time.Since(t.Since)/2, shortestBackoff), longestBackoff))
	t.isPoison, t.isExpendable = t.mayPass(succeededAt), succeededAt.Sub(t.Since) >= poisonRetention

	switch {
	case t.isDone:
	case time.Since(t.Since) >= timeToLive:
		q.drop(t, "it has been failing for the server's time-to-live")
	case !t.isStored():
		q.store(t)
	case isNews:
		q.write(t.record())
	}
}

func (q *queue) drop(t *task, reason string) {
	q.client.log().Error("a message is dropped, because "+reason, "conversation", t.Message.Conversation, "id", t.Message.ID)
	q.remove(t)
}

func (q *queue) remove(t *task) {
	conv := t.Message.Conversation
	i := slices.Index(q.tasks[conv], t)
	if i < 0 {
		return
	}
	if q.tasks[conv] = slices.Delete(q.tasks[conv], i, i+1); len(q.tasks[conv]) == 0 {
		delete(q.tasks, conv)
		q.turns = slices.DeleteFunc(q.turns, func(other Conversation) bool { return other == conv })
	}
	t.isDone, q.lastDone = true, max(q.lastDone, t.ticket)
	q.ack(false) // first, or a crash could bring the message back as a new one
	if t.isStored() {
		q.resize(t, 0)
		q.write(Record{Key: t.key()})
	}
}
