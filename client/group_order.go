package client

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

const (
	// earlierWait limits how long awaitEarlier waits, because a stuck message must not prevent an admin from banning
	// someone.
	earlierWait = 10 * time.Second
	// deletionsWait limits how long finishDeletions waits.
	deletionsWait = 2 * time.Second
)

// changeGroup wraps groupCall for requests that change a group's members or settings. It first waits for the group's
// messages in the outbox. The REST call would otherwise overtake those messages, and change who receives them.
func (c *Client) changeGroup(ctx context.Context, what, method, group, below string, in, out any) error {
	c.awaitEarlier(ctx, group)
	endsMembership := below == "" || below == "/members/"+segment(c.Status().Self.User)
	if method == http.MethodDelete && endsMembership {
		c.finishDeletions(ctx)
	}
	return c.groupCall(ctx, what, method, group, below, in, out)
}

// awaitEarlier waits for the results of the messages that are currently queued for a group. It uses at most half of the time
// until ctx's deadline.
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

// finishDeletions waits until the deletions of encrypted messages have reached the server's history and the group's
// former members. Call it before leaving a group, because the server accepts these requests only from a current member.
func (c *Client) finishDeletions(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, deletionsWait)
	defer cancel()
	_ = c.FlushKeys(ctx) // leaving must not depend on other conversations
}
