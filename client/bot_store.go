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
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

// A message normally remains on the server, unacked, until its handler is done. Acks are sent in order, so a failing or
// slow message would block the acks of all later messages. The bot therefore saves a failing or slow message in the store,
// together with the messages queued behind it.

const (
	queueCapacity = 64 << 20
	smallestTask  = 4 << 10         // the minimum size charged for a stored message, which also limits the number of messages
	slowTask      = 5 * time.Second // a message that takes longer moves to the store if it blocks other messages

	keyTask = core.KeyBot + "aside/" // + 16 decimal digits: JSON of task
)

func (t *task) key() string { return fmt.Sprintf("%s%016d", keyTask, t.number) }

func (t *task) record() Record {
	value, _ := json.Marshal(t) // Marshal cannot fail with these field types
	return Record{Key: t.key(), Value: value}
}

// loadQueue makes all stored messages due, because the handler may have been fixed before this start.
func loadQueue(c *Client) (*queue, error) {
	var records map[string][]byte
	if _, err := c.request(context.Background(), request{inspect: func(m *core.Machine) { records = m.BotRecords() }}); err != nil {
		return nil, err
	}
	q := &queue{client: c, tasks: map[Conversation][]*task{}, running: map[Conversation]*task{}, restored: map[string]bool{}, sizes: map[string]int{}}
	for _, key := range slices.Sorted(maps.Keys(records)) {
		if digits, ok := strings.CutPrefix(key, keyTask); ok {
			number, err := strconv.ParseUint(digits, 10, 64)
			t := &task{number: number}
			if err != nil || json.Unmarshal(records[key], t) != nil || t.Message == nil {
				return nil, fmt.Errorf("%w: record %q", ErrStoreDamaged, key)
			}
			q.insert(t)
			q.resize(t, max(len(records[key]), smallestTask))
			q.restored[identityOf(t.Message)] = true
		}
	}
	return q, nil
}

// write fails only if the client has stopped, which ends the run.
func (q *queue) write(r Record) bool {
	return q.client.submit(context.Background(), "run", core.KeepForBot{Records: []core.Record{core.Record(r)}}) == nil
}

func (q *queue) resize(t *task, size int) {
	q.size += size - t.size
	if q.sizes[t.sender()] += size - t.size; q.sizes[t.sender()] == 0 {
		delete(q.sizes, t.sender())
	}
	t.size = size
}

// save stores the messages that would block others, in the order of their arrival.
func (q *queue) save() {
	q.mu.Lock()
	defer q.mu.Unlock()
	var isCrowded bool
	if len(q.unacked) > 0 {
		q.client.inspect(func(m *core.Machine) { isCrowded = m.Lent() >= core.MaxLent/2 })
	}
	isInTheWay := isCrowded && len(q.running) < botHandlers

	for _, t := range slices.Clone(q.unacked) {
		if t.isDone || t.isStored() {
			continue
		}
		head := q.headOf(t.Message.Conversation)
		isBehindStored := head != nil && head.isStored()
		delaysOthers := isInTheWay && time.Since(t.arrivedAt) >= slowTask
		mustStore := t.hasFailed() || isBehindStored || delaysOthers
		if mustStore && !q.store(t) {
			break
		}
	}
	q.ack(isCrowded)
}

// store writes a task to the store, and reports whether there was space for it.
func (q *queue) store(t *task) bool {
	if t.isDeleted {
		q.remove(t)
		return true
	}
	for q.size >= queueCapacity {
		victim := q.victim()
		if victim == nil {
			if time.Since(q.warnedAt) >= time.Minute {
				q.warnedAt = time.Now()
				q.client.log().Error("the retry queue is full, so further messages wait on the server")
			}
			return false
		}
		q.drop(victim, "the retry queue is full")
	}

	if m := t.Message; isDeletionOrTimer(m) || isEncryptedDirect(m) {
		t.Timer = cmp.Or(q.notedTimer(m), new(uint32(0)))
	}
	record := t.record()
	if !q.write(record) {
		return false
	}
	q.resize(t, max(len(record.Value), smallestTask))
	return true
}

// victim returns the task to drop from a full queue, or nil. It first considers the sender whose messages take the most
// space. If that sender's messages fill at least 10% of the queue and include a poison message, victim picks that sender's
// newest message, so that a flood evicts no other sender's messages. Otherwise victim picks the oldest task that has
// isExpendable set.
func (q *queue) victim() *task {
	largest := slices.Max(slices.Collect(maps.Values(q.sizes)))
	var newest, oldest *task
	var hasPoison bool
	for _, tasks := range q.tasks {
		for _, t := range tasks {
			if t.isStored() && q.sizes[t.sender()] == largest {
				hasPoison = hasPoison || t.isPoison
				if newest == nil || t.number > newest.number {
					newest = t
				}
			}
			if mayDrop := t.isStored() && t.isExpendable; mayDrop && (oldest == nil || t.number < oldest.number) {
				oldest = t
			}
		}
	}
	if hasPoison && largest >= queueCapacity/10 {
		return newest
	}
	return oldest
}

// ack acknowledges the messages that are done. A stored message remains unacked until a later message is done, or until the core
// nears its limit of unacked events. The delay protects a bot whose handler fails for all messages: if the bot is
// redeployed without its store, the server delivers the messages again.
func (q *queue) ack(isCrowded bool) {
	var unacked []*task
	for _, t := range q.unacked {
		isOvertaken := t.ticket <= q.lastDone
		mayAckStored := t.isStored() && (isCrowded || isOvertaken)
		if t.isDone || mayAckStored {
			q.client.finish(t.ticket)
		} else {
			unacked = append(unacked, t)
		}
	}
	q.unacked = unacked
}
