package client

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

// A message is removed from a bot's store when it is deleted, when it disappears, or when its sender's TTL expires.

func isDeletionOrTimer(m *Message) bool {
	if m.Kind != KindControl {
		return false
	}
	content, _ := m.Content()
	return content.GetDelete() != nil || content.GetTimer() != nil
}

func isEncryptedDirect(m *Message) bool { return m.Protection != Plain && m.Conversation.User != "" }

// apply handles a message that deletes another message or sets a direct chat's disappearing timer.
func (q *queue) apply(m *Message) {
	if !isDeletionOrTimer(m) {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	isTrusted, user := m.Protection == Plain || m.Protection == Encrypted, m.Conversation.User
	if content, _ := m.Content(); content.GetTimer() != nil {
		if isTrusted && user != "" {
			_ = q.client.submit(context.Background(), "run", core.KeepTimer{User: user, Seconds: content.GetTimer().GetSeconds(), Time: uint64(m.Time)})
		}
		return
	}

	for _, t := range slices.Clone(q.tasks[m.Conversation]) {
		target := t.Message
		content, _ := target.Content()
		isMeant := target.ID == m.ReplyTo || content.GetEdit() != nil && target.ReplyTo == m.ReplyTo
		byAuthor := target.From.User == m.From.User && (isTrusted || target.Protection == m.Protection)
		byAdmin := m.Protection == Encrypted && m.RemovedBy != ""
		if isMeant && (byAuthor || byAdmin) {
			t.isDeleted = true
		}
		if t.isDeleted && t.isStored() {
			q.remove(t)
		}
	}
}

// notedTimer returns the disappearing timer that this device has recorded for a message's time, or nil. Only encrypted
// direct chats have such records.
func (q *queue) notedTimer(m *Message) (seconds *uint32) {
	if isEncryptedDirect(m) && !isDeletionOrTimer(m) {
		q.client.inspect(func(machine *core.Machine) { seconds = machine.DirectTimer(m.Conversation.User, uint64(m.Time)) })
	}
	return seconds
}

// lacksTimers reports whether a conversation has a stored message whose timer must be fetched from the server.
func (q *queue) lacksTimers(conv Conversation) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.ContainsFunc(q.tasks[conv], func(t *task) bool { return t.isStored() && t.Timer == nil })
}

func (q *queue) setTimers(conv Conversation, timers Timers) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, t := range q.tasks[conv] {
		if t.isStored() && t.Timer == nil {
			seconds, _ := timers.At(t.Message.Time)
			q.setTimer(t, seconds)
		}
	}
}

func (q *queue) setTimer(t *task, seconds uint32) {
	was := cmp.Or(t.Timer, new(uint32(0)))
	if t.Timer = &seconds; seconds != *was {
		q.write(t.record())
	}
}

// isLive drops a stored task if its message has expired, and reports whether the task is still in the queue.
func (q *queue) isLive(t *task) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.isStored() {
		// Look up the timer again. If the bot itself changed the timer, the server's confirmation can arrive after a
		// message to which the new timer applies.
		if seconds := q.notedTimer(t.Message); seconds != nil {
			q.setTimer(t, *seconds)
		}
		q.dropExpired([]*task{t})
	}
	return !t.isDone
}

// end returns the time at which the message expires, by its disappearing timer or by the TTL that its sender set,
// whichever is earlier. It returns 0 if the message has neither.
func (t *task) end() Time {
	m, end := t.Message, t.Message.Expires
	for _, seconds := range []*uint32{t.Timer, &m.Lifetime.Seconds} {
		if seconds != nil && *seconds > 0 {
			disappears := m.Time + Time(*seconds)*1000<<16
			end = min(disappears, cmp.Or(end, disappears))
		}
	}
	return end
}

// expire removes the stored messages that have disappeared, or whose TTL has expired.
func (q *queue) expire() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.dropExpired(slices.Concat(slices.Collect(maps.Values(q.tasks))...))
}

func (q *queue) dropExpired(tasks []*task) {
	now := cmp.Or(q.client.ServerTime(), time.Now())
	for _, t := range tasks {
		if end := t.end(); t.isStored() && end != 0 && !now.Before(end.Wall()) {
			q.drop(t, "its ttl or timer has ended")
		}
	}
}
