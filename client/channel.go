package client

import (
	"context"
	"fmt"

	"github.com/rookery-im/rookery/client/internal/core"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Post is an Event: a message in a channel that this client subscribes to. Each is
// delivered once and in order, this device's own included.
type Post struct {
	// Group is the channel's id.
	Group string
	// Order is the position in the channel. An order is left out only if its post has
	// expired, or if the user was not a member then.
	Order   uint64
	ID      string
	From    Device
	Time    Time
	Kind    Kind
	ReplyTo string
	Payload []byte
	// Mentions are the users whom the sender addresses.
	Mentions []string
	// RemovedBy is as in Message.
	RemovedBy string
	// Lifetime has the same meaning as in Message.
	Lifetime Timer
}

// Unsubscribed is an Event: the server has ended or refused a subscription, and the client
// has forgotten it. Err wraps ErrPermissionDenied if the user is not a member, and
// ErrNotFound if the channel is deleted or unknown.
type Unsubscribed struct {
	Group string
	Err   error
}

func (*Post) event()         {}
func (*Unsubscribed) event() {}

// Subscribe follows a channel that the user is a member of. Its posts after the given order
// arrive as Post events; 0 asks for all since the user joined. It does not wait for the
// server: a refusal arrives as an Unsubscribed event.
//
// The store keeps the subscription and the last post taken, so it continues after a
// reconnect and after the next Open. Subscribing again never moves that position back.
func (c *Client) Subscribe(ctx context.Context, channel string, after uint64) error {
	if err := InGroup(channel).check("subscribe"); err != nil {
		return fmt.Errorf("client: subscribe: %w", err)
	}
	return c.submit(ctx, "subscribe", core.Subscribe{Group: channel, After: after})
}

// Unsubscribe stops following a channel. It forgets the position, and drops the posts that
// have not been fetched. The user stays a member; see LeaveGroup.
func (c *Client) Unsubscribe(ctx context.Context, channel string) error {
	return c.submit(ctx, "unsubscribe", core.Unsubscribe{Group: channel})
}

// DrainChannels waits until the posts that waited in the subscribed channels are taken, which a Drained
// event does not cover. Another goroutine must be receiving.
func (c *Client) DrainChannels(ctx context.Context) error {
	var drained chan struct{}
	_, err := c.request(ctx, request{inspect: func(*core.Machine) {
		if c.channelsDrained == nil {
			c.channelsDrained = make(chan struct{})
		}
		drained = c.channelsDrained
	}})
	if err == nil {
		select {
		case <-drained:
			if s := c.Status(); s.State == StateStopped {
				err = s.Err
			}
		case <-c.done:
			err = ErrClosed
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return wrap("drain channels", err)
}

func postOf(p *clientpb.Post) *Post {
	return &Post{
		Group: p.GetGroup(), Order: p.GetOrder(), ID: p.GetId(), From: deviceOf(p.GetFrom()),
		Time: Time(p.GetTime()), Kind: kind(p.GetKind()), ReplyTo: p.GetReplyTo(), Payload: p.GetPayload(), Mentions: p.GetMentions(), RemovedBy: p.GetRemovedBy(),
		Lifetime: lifetimeOf(p.GetLifetime()),
	}
}

func unsubscribedOf(e *core.Ended) *Unsubscribed {
	out := &Unsubscribed{Group: e.Group}
	switch {
	case e.Refusal != nil:
		out.Err = errorOf(e.Refusal)
	case e.Reason == "deleted":
		out.Err = &Error{Code: ErrNotFound, Reason: e.Reason, Message: "the channel was deleted"}
	default:
		out.Err = &Error{Code: ErrPermissionDenied, Reason: e.Reason, Message: "you are no longer a member of the channel"}
	}
	return out
}
