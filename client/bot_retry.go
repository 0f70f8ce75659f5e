package client

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

const (
	botRetriers = 8 // how many of the botHandlers may work on messages that are set aside
	botTick     = time.Second

	defaultTimeToLive = 30 * 24 * time.Hour // for a server whose welcome has none
)

// keepRetrying gives the handler the messages that are set aside, until the run ends.
func (b *bot) keepRetrying() {
	ticker := time.NewTicker(botTick)
	defer ticker.Stop()
	retriers := make(chan struct{}, botRetriers)
	for !b.ending() {
		b.aside.ackIfInTheWay()
		for len(retriers) < botRetriers && b.client.Status().State == StateOnline {
			head, due := b.aside.next()
			if due == nil {
				break
			}
			retriers <- struct{}{}
			b.workers.Go(func() {
				b.retryInOrder(head, due)
				<-retriers
				b.wakeRetries()
			})
		}
		select {
		case <-ticker.C:
			b.aside.expire()
		case <-b.retries:
		case <-b.accepting.Done():
		}
	}
}

func (b *bot) wakeRetries() {
	select {
	case b.retries <- struct{}{}:
	default:
	}
}

// retryInOrder lets a message pass an earlier one only if the earlier one has just failed again.
// So the order outlasts an outage.
func (b *bot) retryInOrder(head, due *task) {
	defer b.aside.release(due.Message.Conversation)
	b.slots <- struct{}{}
	defer func() { <-b.slots }()
	if head == nil || !b.retry(head) {
		b.retry(due)
	}
}

// retry returns false if the handler has failed.
func (b *bot) retry(t *task) bool {
	m, timer := t.Message, b.timerOf(t)
	if b.aside.update(t, timer, t.Replies) && t.end() != 0 {
		b.aside.expire()
	}
	if b.ending() || !b.aside.update(t, timer, t.Replies) {
		return true
	}

	replies, isHandled := b.attempt(t, t.Replies)
	if isHandled {
		b.aside.remove(t)
		return true
	}
	b.aside.update(t, timer, slices.Concat(t.Replies, replies))
	b.aside.postpone(t)
	if b.isTooOld(t) && !b.isAway(m.Conversation) {
		b.client.log().Error("a message is dropped, because its handler has failed for the server's time-to-live", "conversation", m.Conversation, "id", m.ID)
		b.aside.remove(t)
	}
	return false
}

// isTooOld reports whether a message has waited for as long as the server lets one wait. A bot that has
// just started first makes botAttempts more attempts.
func (b *bot) isTooOld(t *task) bool {
	var timeToLive time.Duration
	_, err := b.client.request(b.handling, request{inspect: func(m *core.Machine) { timeToLive = m.TimeToLive() }})
	return err == nil && t.attempts >= botAttempts && time.Since(t.Since) >= cmp.Or(timeToLive, defaultTimeToLive)
}

// timerOf returns nil if the server does not answer.
func (b *bot) timerOf(t *task) *uint32 {
	// The answer to the bot's own change of the timer can arrive after a later message.
	if known := cmp.Or(b.aside.notedTimer(t.Message), t.Timer); known != nil {
		return known
	}
	timers, err := b.client.Timers(b.accepting, t.Message.Conversation)
	if err != nil {
		return nil
	}
	seconds, _ := timers.At(t.Message.Time)
	return &seconds
}

// isAway asks the shards of the bot and of a conversation whether they are available.
func (b *bot) isAway(conv Conversation) bool {
	_, ownErr := b.client.Devices(b.accepting)
	var peerErr error
	if conv.Group != "" {
		_, peerErr = b.client.Group(b.accepting, conv.Group)
	} else {
		_, peerErr = b.client.Profile(b.accepting, conv.User)
	}
	err := errors.Join(ownErr, peerErr)
	return errors.Is(err, ErrUnavailable) || errors.As(err, &noAnswer{}) || errors.As(err, &proxyFailure{}) || b.ending()
}
