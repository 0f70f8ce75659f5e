package chat

import (
	"context"
	"errors"

	"github.com/rookery-im/rookery/client"
)

// subscribe follows the channels among groups. The SDK remembers the position in each.
func (d *controller) subscribe(ctx context.Context, groups []client.Group) {
	for _, g := range groups {
		if g.Channel {
			_ = d.sdk.Subscribe(ctx, g.ID, 0) // it fails only once the client has stopped, which is shown
		}
	}
}

func (d *controller) drainChannels() {
	defer close(d.postsDrained)
	ctx, cancel := context.WithTimeout(d.ctx, callTimeout)
	defer cancel()
	groups, _ := d.sdk.Groups(ctx) // the server may have no groups; /groups tries again
	d.subscribe(ctx, groups)
	_ = d.sdk.DrainChannels(d.ctx) // it fails only once the client has stopped
}

// channelEvent keeps the device subscribed to all of the user's channels. It reports whether
// the event needs no further handling.
func (d *controller) channelEvent(ctx context.Context, e client.Event) bool {
	switch e := e.(type) {
	case *client.Drained:
		// A new device has had no event for the channels that the user joined earlier.
		d.findChannels.Do(func() { d.spawn(d.drainChannels) })
	case *client.GroupEvent:
		if e.Change == client.MembersAdded {
			d.subscribe(ctx, []client.Group{{ID: e.Group, Channel: e.Channel}})
		}
	case *client.Post:
		return e.From == d.sdk.Status().Self // the line is in the history already
	case *client.Unsubscribed:
		// A removal or a deletion has its own line.
		if !errors.Is(e.Err, client.ErrPermissionDenied) && !errors.Is(e.Err, client.ErrNotFound) {
			d.deliver(ctx, update{notice: "cannot follow the channel " + e.Group + ": " + explain(e.Err)})
		}
		return true
	}
	return false
}
