package purge

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// chat is one actor's copy of a conversation.
type chat struct {
	*run
	recipient string // the user or group that takes the removals
	holder    string // the actor that lists the messages: the recipient, or the author
	peer      string // the holder's name for a direct chat

	// What a group's lists have shown of its members, from the order last backwards.
	last    uint64
	changes []*storepb.GroupEvent // sorted by order
	shards  []uint32
}

func isGroup(id string) bool { return strings.HasPrefix(id, ident.GroupPrefix) }

// purgeRecipient also reads the author's copy of a direct chat, because the recipient may have cleared its own.
func (r *run) purgeRecipient(ctx context.Context, recipient string) *nodepb.Fault {
	received := &chat{run: r, recipient: recipient, holder: recipient, peer: r.user}
	if f := received.purge(ctx); f != nil || isGroup(recipient) || recipient == r.user {
		return f
	}
	sent := &chat{run: r, recipient: recipient, holder: r.user, peer: recipient}
	return sent.purge(ctx)
}

func (c *chat) purge(ctx context.Context) *nodepb.Fault {
	for at := (&nodepb.ListSent{}); at != nil; {
		list, f := c.list(ctx, at)
		if f != nil {
			return f
		}
		c.last = cmp.Or(c.last, list.GetLast())
		for some := range slices.Chunk(list.GetMessages(), limits.PurgeRemovals) {
			if f := c.removeAll(ctx, some); f != nil {
				return f
			}
		}
		at = list.GetNext()
	}
	return nil
}

// list reads the part of the chat at a position.
func (c *chat) list(ctx context.Context, at *nodepb.ListSent) (*nodepb.SentList, *nodepb.Fault) {
	scope, f := c.scope(ctx)
	if f != nil {
		return nil, f
	}
	m := &nodepb.ListSent{Scope: scope, Peer: c.peer, Part: at.GetPart(), From: at.GetFrom()}
	answer, f := ask(ctx, c.Actors, &nodepb.Ask{User: c.holder, Server: true, Body: &nodepb.Ask_ListSent{ListSent: m}})
	list := answer.GetSentList()

	c.changes = append(c.changes, list.GetChanges()...)
	slices.SortFunc(c.changes, func(a, b *storepb.GroupEvent) int { return cmp.Compare(a.GetOrder(), b.GetOrder()) })
	c.changes = slices.CompactFunc(c.changes, func(a, b *storepb.GroupEvent) bool { return a.GetOrder() == b.GetOrder() })
	c.shards = slices.Compact(slices.Sorted(slices.Values(append(c.shards, list.GetShards()...))))
	return list, unlessGone(f)
}

// removeAll repeats the removals that are refused. A group refuses them whenever a member has left, as
// members of a spammed group do, so giving up at once could mean reading its history again and again.
func (c *chat) removeAll(ctx context.Context, messages []*nodepb.FoundMessage) *nodepb.Fault {
	for retries := 0; ; retries++ {
		faults := inParallel(messages, len(messages), func(m *nodepb.FoundMessage) *nodepb.Fault { return c.remove(ctx, m) })
		f := cmp.Or(faults...)
		if f == nil || retries == limits.PurgeRetries {
			return f
		}
		var refused []*nodepb.FoundMessage
		for i, m := range messages {
			if faults[i] != nil {
				refused = append(refused, m)
			}
		}
		messages = refused

		select {
		case <-time.After(limits.PurgePause):
		case <-ctx.Done():
			return f
		}
		if f := c.catchUp(ctx); f != nil {
			return f
		}
	}
}

// catchUp reads who has left a group since c.last.
func (c *chat) catchUp(ctx context.Context) *nodepb.Fault {
	if !isGroup(c.recipient) {
		return nil
	}
	var last uint64
	for at := (&nodepb.ListSent{}); ; {
		list, f := c.list(ctx, at)
		if f != nil {
			return f
		}
		last, at = cmp.Or(last, list.GetLast()), list.GetNext()
		if at.GetFrom() <= c.last { // it is 0 at the end of the log
			c.last = last
			return nil
		}
	}
}

// remove removes one message, and counts it if it is one that people see.
func (c *chat) remove(ctx context.Context, m *nodepb.FoundMessage) (f *nodepb.Fault) {
	if isGroup(c.recipient) {
		f = c.removeInGroup(ctx, m)
	} else {
		body := &nodepb.Ask_RemoveMessage{RemoveMessage: removalOf(m)}
		_, f = ask(ctx, c.Actors, &nodepb.Ask{User: c.recipient, Asker: c.user, Server: true, Body: body})
	}
	if unseen := m.IsControl() && m.GetEncrypted(); f == nil && !unseen {
		c.unsaved.Add(1)
	}
	return unlessGone(f)
}

func (c *chat) removeInGroup(ctx context.Context, found *nodepb.FoundMessage) (f *nodepb.Fault) {
	former := nodepb.FormerMembers(c.changes, found.GetOrder())
	for part := 0; f == nil && (part == 0 || len(former) > 0); part++ {
		m, n := removalOf(proto.CloneOf(found)), min(len(former), limits.RemovalFormer)
		m.Found.Last, m.Found.Shards, m.Found.Former, m.Continues = c.last, c.shards, former[:n], part > 0
		former = former[n:]

		request := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMessage{RemoveMessage: m}}
		_, f = ask(ctx, c.Actors, &nodepb.Ask{User: c.recipient, Server: true, Body: &nodepb.Ask_Group{Group: request}})
	}
	return f
}

func removalOf(found *nodepb.FoundMessage) *nodepb.RemoveMessage {
	notice := uuid.New()
	return &nodepb.RemoveMessage{Id: found.GetId(), Found: found, Notice: notice[:], By: "*", Purge: true}
}
