package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"runtime/debug"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

const (
	// botLogged is how many of a message's first failures are all logged. After those, only the 16th, the 32nd and so
	// on are logged.
	botLogged         = 8
	defaultTimeToLive = 30 * 24 * time.Hour // used if the server's welcome has no time-to-live
	groupCheckTimeout = 5 * time.Second
)

// work calls the handler for a task that is due. If head is not nil, work tries head first: head is a failing task that is
// queued ahead of due in the same conversation.
func (b *bot) work(head, due *task) {
	conv, succeededAt := due.Message.Conversation, b.queue.lastSuccess()
	if b.queue.lacksTimers(conv) {
		if timers, err := b.client.Timers(b.accepting, conv); err == nil {
			b.queue.setTimers(conv, timers)
		}
	}
	var isMailboxFull bool
	var timeToLive time.Duration
	b.client.inspect(func(m *core.Machine) {
		isMailboxFull, timeToLive = m.IsMailboxFull(conv.proto()), cmp.Or(m.TimeToLive(), defaultTimeToLive)
	})

	for _, t := range []*task{head, due} {
		if b.ending() || t == nil {
			continue
		}
		if !b.queue.isLive(t) {
			return
		}
		began := time.Now()
		var replies []string
		var isDone bool
		// Skip the handler while the recipient's mailbox is full, because the replies would pile up in the outbox.
		if !isMailboxFull {
			replies, isDone = b.attempt(t)
		}
		if isDone {
			b.queue.succeed(t, began)
			return
		}
		if !b.ending() {
			b.queue.fail(t, replies, succeededAt, timeToLive)
		}
	}
}

// attempt calls the handler once, and logs a failure. It returns the ids of the call's new replies.
func (b *bot) attempt(t *task) (replies []string, isDone bool) {
	t.attempts++
	m, isQuiet := t.Message, t.attempts > botLogged && bits.OnesCount(t.attempts) > 1
	incoming := &Incoming{Message: m, Client: b.client, Quiet: isQuiet, leftOut: t.Replies}
	defer incoming.endDrafts()

	err := b.call(incoming)
	if incoming.isFinal(err) || b.hasLostGroup(m.Conversation, err) {
		b.client.log().Warn("a message is dropped, because its reply can never be sent", "conversation", m.Conversation, "id", m.ID, "err", err)
		return nil, true
	}
	if err != nil && !isQuiet && !b.ending() {
		b.client.log().Warn("the handler has failed, and will be retried", "conversation", m.Conversation, "id", m.ID, "err", err)
	}
	for id := range incoming.queued.Range {
		replies = append(replies, fmt.Sprint(id))
	}
	return replies, err == nil
}

// hasLostGroup reports whether a handler failed because the group is closed, is deleted or has removed the bot.
// Checking for a refused reply is not enough, because the server may refuse another request of the handler before the
// handler replies.
func (b *bot) hasLostGroup(conv Conversation, failure error) bool {
	isGone := func(err error) bool { return errors.Is(err, ErrNotFound) || errors.Is(err, ErrPermissionDenied) }
	refusal, ok := errors.AsType[*Error](failure)
	isRefused := ok && (isGone(refusal) || refusal.Reason == ReasonGroupClosed)
	if !isRefused || conv.Group == "" {
		return false
	}

	ctx, cancel := context.WithTimeout(b.handling, groupCheckTimeout)
	defer cancel()
	if _, err := b.client.Devices(ctx); err != nil { // a proxy without a server may answer every request with 404
		return false
	}
	group, err := b.client.Group(ctx, conv.Group)
	return group.Closed || isGone(err)
}

// call runs the handler. It returns at the timeout, even if the handler is still running.
func (b *bot) call(m *Incoming) (err error) {
	ctx, cancel := context.WithTimeout(b.handling, b.timeout)
	defer cancel()
	result := make(chan error, 1)
	go func() {
		failure := errors.New("the handler has ended its goroutine")
		defer func() {
			if p := recover(); p != nil {
				failure = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
			}
			result <- failure
		}()
		failure = b.handle(ctx, m)
	}()

	select {
	case err = <-result:
	case <-ctx.Done():
		if b.handling.Err() != nil { // the bot is stopping, so wait for the handler to return
			err = <-result
		}
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		m.timedOut.Store(true)
		return fmt.Errorf("it has exceeded its timeout of %v", b.timeout)
	}
	return err
}

// inspect runs a function on the client's loop, unless the client is closed.
func (c *Client) inspect(look func(*core.Machine)) {
	_, _ = c.request(context.Background(), request{inspect: look})
}
