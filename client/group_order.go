package client

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

const (
	// earlierWait bounds awaitEarlier, because a message that is stuck must not keep an admin from banning someone.
	earlierWait = 10 * time.Second
	// deletionsWait bounds finishDeletions.
	deletionsWait = 2 * time.Second
)

// changeGroup is groupCall for a change of the members or the settings. A REST call would otherwise overtake the
// messages in the outbox, and so change who gets them.
func (c *Client) changeGroup(ctx context.Context, what, method, group, below string, in, out any) error {
	c.awaitEarlier(ctx, group)
	endsMembership := below == "" || below == "/members/"+segment(c.Status().Self.User)
	if method == http.MethodDelete && endsMembership {
		c.finishDeletions(ctx)
	}
	return c.groupCall(ctx, what, method, group, below, in, out)
}

// awaitEarlier waits for the results of the messages that are now queued for a group. It leaves the call half of its time.
func (c *Client) awaitEarlier(ctx context.Context, group string) {
	patience := earlierWait
	if deadline, ok := ctx.Deadline(); ok {
		patience = min(patience, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	earlier := c.unsentIDs(group)
	isEarlier := func(id string) bool { return slices.Contains(earlier, id) }
	for unsent := earlier; slices.ContainsFunc(unsent, isEarlier); unsent = c.unsentIDs(group) {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return
		}
	}
}

func (c *Client) unsentIDs(group string) (ids []string) {
	c.inspect(func(m *core.Machine) {
		for _, s := range m.Unsent() {
			if s.GetTo().GetGroup() == group {
				ids = append(ids, s.GetId())
			}
		}
	})
	return ids
}

// finishDeletions lets an encrypted deletion reach the server's history and the former members, which only a member can ask for.
func (c *Client) finishDeletions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, deletionsWait)
	defer cancel()
	_ = c.FlushKeys(ctx) // leaving must not depend on other conversations
}
