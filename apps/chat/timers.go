package chat

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// expire deletes the disappearing messages that are due. It waits for the outcome of an attempt to
// connect, because the device's clock may have changed since it was last compared.
func (d *controller) expire(now time.Time) {
	var err error
	switch d.sdk.Status().State {
	case client.StateConnecting:
		return
	case client.StateOnline:
		_, err = d.step(talk.ClockCompared{Ahead: d.sdk.ServerTime().Sub(now)})
	}
	_, purgeErr := d.step(talk.Aged{At: now})
	d.report("delete disappearing messages", errors.Join(err, purgeErr))
}

// ttl lets the server drop a message when devices would. A deletion may concern an older message.
func (d *controller) ttl(p talk.Post) time.Duration {
	chat := d.model.Conversation(p.Conversation)
	if c := p.Content; c != nil {
		switch c.Body.Kind {
		case talk.KindDeletion, talk.KindTimer:
			return 0
		case talk.KindEdit, talk.KindReaction:
			return chat.TimerOf(c.Body.ReplyTo)
		}
	}
	return time.Duration(chat.NextLifetime(p.ID).Seconds) * time.Second
}

// withoutReplacedTimers leaves out of a page the timers that the server has taken off its list because of their wrong
// dates. Such a timer would override those that followed it. After an error it returns all lines.
func withoutReplacedTimers(page []talk.Arrived, list func() (client.Timers, error)) ([]talk.Arrived, error) {
	isTimer := func(a talk.Arrived) bool { return a.Body.Kind == talk.KindTimer && a.Body.Protection == "" }
	if !slices.ContainsFunc(page, isTimer) {
		return page, nil
	}
	timers, err := list()
	if err != nil || len(timers.Changes) == 0 {
		return page, err
	}
	return slices.DeleteFunc(page, func(a talk.Arrived) bool {
		isListed := slices.ContainsFunc(timers.Changes, func(t client.Timer) bool { return uint64(t.Time) == a.Time })
		return isTimer(a) && a.Time > uint64(timers.Changes[0].Time) && !isListed
	}), nil
}

func lifetimeOf(t client.Timer) talk.Lifetime {
	return talk.Lifetime{Seconds: t.Seconds, SetAt: uint64(t.Time)}
}

// lateTimers asks the server which timer a conversation had when the user joined, or when the device first saw the
// conversation. It accepts no other timer from the server's response, so the server cannot make already received
// messages disappear. Only the receiving goroutine uses lateTimers.
type lateTimers struct {
	d       *controller
	owed    map[string]uint64 // same format as Model.TimersOwed
	retryAt time.Time
}

func newLateTimers(d *controller) *lateTimers {
	g := &lateTimers{d: d, owed: maps.Clone(d.model.TimersOwed)}
	for _, c := range d.model.List() {
		if c.HasTimers() && !talk.IsGroup(c.Peer) {
			g.owed[c.Peer] = 0
		}
	}
	return g
}

// before runs before an event is applied.
func (g *lateTimers) before(ctx context.Context, e client.Event) error {
	peer, at, joined := entryOf(e, g.d.model.Me)
	if from, seen := g.owed[peer]; peer != "" && (!seen || joined && from == 0) {
		if err := g.owe(ctx, peer, g.afterEncrypted(ctx, peer, uint64(at))); err != nil {
			return err
		}
	}
	for peer, from := range g.owed {
		if from != 0 {
			if err := g.adopt(ctx, peer, from); err != nil {
				return err
			}
		}
	}
	return nil
}

// afterEncrypted moves an entry's time past the encrypted messages that are here already. The server
// chooses that time, and may forge a joining.
func (g *lateTimers) afterEncrypted(ctx context.Context, peer string, at uint64) uint64 {
	if at == 0 {
		return 0
	}
	snapshot := make(chan []talk.Event, 1)
	g.d.deliver(ctx, update{snapshot: snapshot})
	select {
	case events := <-snapshot:
		for _, e := range events {
			if a, ok := e.(talk.Arrived); ok && a.Conversation == peer && a.Body.Protection == talk.Encrypted && a.Time > at {
				at = a.Time + 1
			}
		}
	case <-ctx.Done():
	}
	return at
}

// entryOf returns the conversation and time of an entry, and whether it adds the user.
func entryOf(e client.Event, me string) (peer string, at client.Time, joined bool) {
	switch e := e.(type) {
	case *client.Message:
		return e.Conversation.String(), e.Time, false
	case *client.Post:
		return e.Group, e.Time, false
	case *client.Settled:
		if e.Err == nil {
			return e.To.String(), e.Sent.Time, false
		}
	case *client.GroupEvent:
		if e.Change != client.GroupCreated {
			at = e.Time
		}
		return e.Group, at, e.Change == client.MembersAdded && hasMember(e.Members, me)
	}
	return "", 0, false
}

func (g *lateTimers) owe(ctx context.Context, peer string, from uint64) error {
	g.owed[peer] = from
	return g.d.apply(ctx, talk.TimerOwed{Conversation: peer, From: from})
}

// ask returns nil with an answer if the user has left, or the server keeps no timers.
func (g *lateTimers) ask(ctx context.Context, peer string) (_ *client.Timers, answered bool) {
	const timeout, pause = 3 * time.Second, 15 * time.Second // later events wait meanwhile
	if time.Now().Before(g.retryAt) || g.d.sdk.Status().State != client.StateOnline {
		return nil, false
	}
	call, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch timers, err := g.d.sdk.Timers(call, conversation(peer)); {
	case err == nil:
		return &timers, true
	case errors.Is(err, client.ErrNotFound), errors.Is(err, client.ErrPermissionDenied),
		errors.Is(err, client.ErrFailedPrecondition), errors.Is(err, client.ErrInvalidArgument):
		return nil, true
	}
	g.retryAt = time.Now().Add(pause)
	return nil, false
}

func (g *lateTimers) adopt(ctx context.Context, peer string, from uint64) error {
	timers, answered := g.ask(ctx, peer)
	if !answered {
		return nil
	}
	if timers == nil {
		return g.owe(ctx, peer, 0)
	}
	if seconds, known := timers.At(client.Time(from)); known {
		at := from - 1
		line := talk.AdoptedTimer(peer, talk.Lifetime{Seconds: seconds}, at)
		err := g.d.sdk.AdoptTimer(ctx, conversation(peer), client.Timer{Seconds: seconds, Time: client.Time(at)})
		if err = errors.Join(err, g.d.apply(ctx, talk.TimerAdopted{Arrived: line})); err != nil {
			return err
		}
	}
	return g.owe(ctx, peer, 0)
}
