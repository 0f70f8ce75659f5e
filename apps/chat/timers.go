package chat

import (
	"context"
	"errors"
	"fmt"
	"math"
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
	if c := p.Content; c != nil && (c.Body.Kind == talk.KindDeletion || c.Body.Kind == talk.KindTimer) {
		return 0
	}
	return d.model.Conversation(p.Conversation).TimerAt(math.MaxUint64)
}

// groupTimers finds the timer that a group had when the user joined, or when the device first saw
// it. It asks no more after that, so the server cannot end older messages. The receiving goroutine
// owns it.
type groupTimers struct {
	d       *controller
	owed    map[string]uint64 // as Model.TimersOwed
	retryAt time.Time
}

// before runs before an event is applied.
func (g *groupTimers) before(ctx context.Context, e client.Event) error {
	var group string
	var at client.Time
	joined := false
	switch e := e.(type) {
	case *client.Message:
		group, at = e.Conversation.Group, e.Time
	case *client.Post:
		group, at = e.Group, e.Time
	case *client.Settled:
		if e.Err == nil {
			group, at = e.To.Group, e.Sent.Time
		}
	case *client.GroupEvent:
		group, joined = e.Group, e.Change == client.MembersAdded && hasMember(e.Members, g.d.model.Me)
		if e.Change != client.GroupCreated {
			at = e.Time
		}
	}
	if from, seen := g.owed[group]; group != "" && (!seen || joined && from == 0) {
		if err := g.owe(ctx, group, uint64(at)); err != nil {
			return err
		}
	}
	for group, from := range g.owed {
		if from != 0 && time.Now().After(g.retryAt) && g.d.sdk.Status().State == client.StateOnline {
			if err := g.ask(ctx, group, from); err != nil {
				return err
			}
		}
	}
	return nil
}

func (g *groupTimers) owe(ctx context.Context, group string, from uint64) error {
	g.owed[group] = from
	return g.d.apply(ctx, talk.TimerOwed{Conversation: group, From: from})
}

func (g *groupTimers) ask(ctx context.Context, group string, from uint64) error {
	const timeout, pause = 3 * time.Second, 15 * time.Second // later events wait meanwhile
	call, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	timers, err := g.d.sdk.GroupTimers(call, group)
	if err != nil && !errors.Is(err, client.ErrNotFound) && !errors.Is(err, client.ErrPermissionDenied) {
		g.retryAt = time.Now().Add(pause)
		return nil
	}
	if timers = slices.DeleteFunc(timers, func(t client.GroupTimer) bool { return uint64(t.Time) >= from }); len(timers) > 0 {
		seconds, at := timers[len(timers)-1].Seconds, from-1
		id := fmt.Sprintf("00000000-0000-8000-%04x-%012x", at>>48, at&(1<<48-1)) // as in the vault
		line := talk.Arrived{Conversation: group, ID: id, From: group, Time: at, Body: talk.TimerBody(seconds)}
		err := g.d.sdk.AdoptTimer(ctx, group, client.GroupTimer{Seconds: seconds, Time: client.Time(at)})
		if err = errors.Join(err, g.d.apply(ctx, talk.TimerAdopted{Arrived: line})); err != nil {
			return err
		}
	}
	return g.owe(ctx, group, 0)
}
