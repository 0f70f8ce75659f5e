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

	// A poison message is a message for which the handler always fails. The bot cannot tell a poison message from an
	// outage until the handler succeeds for another message. Without such a success, a message counts as poison once it
	// has been failing for longestHold.
	longestHold = time.Hour
	// A full queue may drop a message that still fails although the handler has succeeded for another message at least
	// poisonRetention after the first failure.
	poisonRetention = 24 * time.Hour
)

// task is a message that the bot has not finished handling. The exported fields are saved when the task is stored.
type task struct {
	Message *Message `json:"message"`
	// Replies are the ids of the replies already sent. They are stored because a retry can come after the server has
	// forgotten these ids, and would then send duplicates.
	Replies []string `json:"replies,omitempty"`
	// Since is the time of the first failure.
	Since time.Time `json:"since,omitzero"`
	// Timer is the number of seconds after which the message disappears, or 0. It is nil until the timer is known.
	Timer *uint32 `json:"timer,omitempty"`

	number    uint64 // position in the order of arrival; also the task's key in the store
	ticket    uint64 // identifies the message in core.Finish; 0 if loaded from the store and not redelivered
	size      int    // size in the store; 0 if the task is not stored
	arrivedAt time.Time
	failedAt  time.Time // the latest failure since the bot started
	dueAt     time.Time
	attempts  uint // counted since the bot started

	isDone       bool // the task has left the queue
	isDeleted    bool // the author deleted the message, so it must not be stored
	isPassed     bool // a later message of the conversation has succeeded, so this task no longer blocks others
	isPoison     bool // the message itself, not an outage, seemed to cause the last failure; see mayPass
	isExpendable bool // a full queue may drop this task; see poisonRetention
}

func (t *task) hasFailed() bool { return !t.Since.IsZero() }
func (t *task) isStored() bool  { return t.size > 0 }
func (t *task) sender() string  { return t.Message.From.User }

// queue tracks a bot's messages from their arrival until they are done, and decides which message is next. bot_store.go explains
// when a message is also stored. web/client/src/bot-queue.ts has the same rules.
type queue struct {
	client *Client

	mu          sync.Mutex
	tasks       map[Conversation][]*task // oldest first
	turns       []Conversation           // the conversations that have tasks, least recently served first
	running     map[Conversation]*task
	count       uint64
	succeededAt time.Time // when the latest successful attempt started

	unacked  []*task // by ticket
	lastDone uint64  // the highest ticket of a message that is done
	// restored contains identityOf each message that was loaded from the store. It detects duplicates, because the
	// server redelivers the messages that were not acked.
	restored map[string]bool
	size     int
	sizes    map[string]int // by sender
	warnedAt time.Time      // when the bot last logged that the queue is full
}

func identityOf(m *Message) string { return m.Conversation.String() + " " + m.From.User + " " + m.ID }

// add queues a message that the bot has fetched from package core.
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

// headOf returns the task that blocks the conversation's later messages, or nil.
func (q *queue) headOf(conv Conversation) *task {
	if i := slices.IndexFunc(q.tasks[conv], func(t *task) bool { return !t.isPassed }); i >= 0 {
		return q.tasks[conv][i]
	}
	return nil
}

// mayPass reports whether later messages may overtake a task, because the message itself seems to cause the failure, rather than
// an outage.
func (t *task) mayPass(succeededAt time.Time) bool {
	return t.hasFailed() && (succeededAt.After(t.Since) || time.Since(t.Since) >= longestHold)
}

// next returns a task that is due, or nil, and marks the task's conversation as running. Conversations are served
// round-robin. head is the failing task, if any, that is queued ahead of the due task.
func (q *queue) next(mayRetry bool) (head, due *task) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.running) >= botHandlers {
		return nil, nil
	}
	// At most half of the handlers may run retries, or messages whose sender already occupies a handler. The other half
	// remains available for new messages from other senders.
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

// succeed removes a task whose handler has succeeded. Failing tasks ahead of t no longer block the conversation.
// Failing tasks behind t become due at once, because an outage may have ended.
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

// fail schedules a retry. The delay is half of the time since the task's first failure, limited by shortestBackoff and
// longestBackoff. The caller must read succeededAt from lastSuccess before the attempt. Otherwise, if an outage ended
// during the attempt, another message's success would make this task count as poison.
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
	q.ack(false) // ack first, or a crash could redeliver the message as if it were new
	if t.isStored() {
		q.resize(t, 0)
		q.write(Record{Key: t.key()})
	}
}
