package chat

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

const (
	pageSize    = 100
	pagePause   = 10 * time.Second // after a page has failed
	searchShown = 20
	searchCalls = 8 // for one command
)

// serverHistory is the state of the commands that use the server's history.
type serverHistory struct {
	fresh   bool // the device began this run without conversations
	listed  bool
	retryAt time.Time
	search  client.SearchQuery // its Before is empty if there is nothing to go on with
}

// stepFor applies an event as a part of a call's result.
func (d *controller) stepFor(r *groupResult, e talk.Event) {
	shown, err := d.step(e)
	r.shown, r.err = append(r.shown, shown...), errors.Join(r.err, err)
}

// linesOf converts events of the server's history. Ids are shown as they are, so it checks them.
func linesOf(events ...client.Event) (lines []talk.Arrived) {
	for _, e := range events {
		if a, ok := translate(e, time.Time{}).(talk.Arrived); ok && talk.CheckPeer(a.From) == nil && talk.CheckPeer(a.Conversation) == nil {
			lines = append(lines, a)
		}
	}
	return lines
}

// summary describes a message outside its conversation.
func summary(a talk.Arrived) string {
	text := string(plain.Cut(a.Body.Display().OneLine(), 200))
	if w := a.Body.Warning(); w != "" {
		text = "(" + w + ") " + text
	}
	if !talk.IsGroup(a.From) {
		text = a.From + ": " + text
	}
	return screen.When(client.Time(a.Time).Wall(), time.Now()) + " " + text
}

// fetchChats returns all conversations. Only the newest have their receipts, because details count
// in the device's rate limit, and a long list would time out.
func fetchChats(ctx context.Context, sdk *client.Client) ([]client.InboxItem, error) {
	const detailed = 256
	inbox, err := sdk.Inbox(ctx, client.InboxOptions{Limit: detailed})
	if err != nil || len(inbox.Conversations) < detailed {
		return inbox.Conversations, err
	}
	receipts := map[client.Conversation]*client.ListedReceipt{}
	for _, item := range inbox.Conversations {
		receipts[item.Conversation] = item.Receipt
	}
	all, err := sdk.Conversations(ctx)
	items := make([]client.InboxItem, len(all))
	for i, s := range all {
		items[i] = client.InboxItem{ConversationSummary: s, Receipt: receipts[s.Conversation]}
	}
	return items, err
}

// listChats adds the server's conversations to the list.
func (d *controller) listChats(show bool) {
	d.past.listed = true
	d.startGroupCall(func(ctx context.Context) groupResult {
		all, err := fetchChats(ctx, d.sdk)
		groups, _ := d.sdk.Groups(ctx) // without their names, groups show their ids
		return groupResult{groups: groups, err: err, finish: func(r *groupResult) {
			d.past.listed = err == nil
			for _, s := range all {
				peer := s.Conversation.String()
				if talk.CheckPeer(peer) != nil {
					continue
				}
				d.stepFor(r, listed(s))
				row := string(d.model.Title(peer))
				if s.Unread > 0 {
					row += fmt.Sprintf(", %d unread", s.Unread)
				}
				for _, last := range linesOf(s.Last) {
					row += ", " + summary(d.model.AsShown(last))
				}
				if show {
					r.rows = append(r.rows, row)
				}
			}
		}}
	})
}

// loadAbove loads pages until the conversation has the n lines above l, or its newest n for nil. Then
// it calls done, also if it could not.
func (d *controller) loadAbove(c *talk.Conversation, l *talk.Line, n int, done func()) {
	if s := d.sdk.Status(); !s.History || s.State != client.StateOnline || time.Now().Before(d.past.retryAt) || !c.StartPage(l, n) {
		done()
		return
	}
	peer, query := c.Peer, client.HistoryQuery{Before: c.Past.Before, Limit: pageSize}
	d.startGroupCall(func(ctx context.Context) groupResult {
		page, err := d.sdk.History(ctx, conversation(peer), query)
		lines := linesOf(page.Events...)
		if err == nil {
			lines, err = withoutReplacedTimers(lines, func() (client.Timers, error) { return d.sdk.Timers(ctx, conversation(peer)) })
		}
		if errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrPermissionDenied) || errors.Is(err, client.ErrFailedPrecondition) {
			err = nil // the user has left the group, or the server keeps no history or no timers
		}
		return groupResult{err: err, finish: func(r *groupResult) {
			if err != nil {
				d.past.retryAt, r.err = time.Now().Add(pagePause), fmt.Errorf("could not load earlier messages: %w", r.err)
			}
			d.stepFor(r, talk.Paged{Conversation: peer, Before: page.Before, Messages: lines, Failed: err != nil})
			d.expire(time.Now())
			d.loadAbove(c, l, n, done)
		}}
	})
}

// search runs /search. Without words it goes on with the last one.
func (d *controller) search(words string) error {
	query := d.past.search
	switch s := d.sdk.Status(); {
	case s.State == client.StateOnline && !s.History:
		return errors.New("this server keeps no history to search")
	case words != "":
		query = client.SearchQuery{Text: words}
	case query.Before == "":
		return errors.New("/search needs words, as in /search red bike")
	}
	d.startGroupCall(func(ctx context.Context) groupResult {
		var found []talk.Arrived
		for range searchCalls {
			query.Limit = searchShown - len(found)
			page, err := d.sdk.Search(ctx, query)
			if err != nil {
				return groupResult{err: err}
			}
			if found, query.Before = append(found, linesOf(page.Events...)...), page.Before; query.Before == "" || len(found) >= searchShown {
				break
			}
		}
		return groupResult{finish: func(r *groupResult) {
			for _, a := range found {
				r.rows = append(r.rows, string(d.model.Title(a.Conversation))+", "+summary(a))
			}
			note := "; encrypted messages are not searched"
			if d.past.search = query; query.Before != "" {
				note = "; type /search again for older messages"
			}
			r.rows = append(r.rows, "found "+count(len(found), "message")+note)
		}}
	})
	return nil
}

// clear runs /clear. Naming the conversation confirms it.
func (d *controller) clear(peer string, confirmed bool) error {
	c := d.model.Conversation(peer)
	if c == nil {
		return errors.New("/clear needs one of your conversations, as in /clear bob")
	}
	title := string(d.model.Title(peer))
	if !confirmed {
		d.tell("to delete this history permanently, here and on the server, type /clear " + title)
		return nil
	}
	cleared := talk.Cleared{Conversation: peer} // what arrives meanwhile stays
	for _, l := range c.Lines {
		cleared.UpTo = max(cleared.UpTo, l.Time)
	}
	d.startGroupCall(func(ctx context.Context) groupResult {
		err := d.sdk.ClearHistory(ctx, conversation(peer))
		// The server may keep no history, or none of a group that the user has left.
		if err == nil || errors.Is(err, client.ErrFailedPrecondition) || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrPermissionDenied) {
			err = d.sdk.ForgetConversation(ctx, conversation(peer))
		}
		if err != nil && !errors.Is(err, client.ErrNoEncryption) {
			return groupResult{err: err}
		}
		return groupResult{finish: func(r *groupResult) {
			if d.stepFor(r, cleared); r.err == nil {
				d.tell("cleared your history of " + title)
			}
		}}
	})
	return nil
}

// remove deletes a message of the open conversation for everyone, and from the server.
func (d *controller) remove(l *talk.Line) {
	peer, me, author, id, number := d.model.Open, d.model.Me, l.From, l.ID, l.Number
	d.startGroupCall(func(ctx context.Context) groupResult {
		if author != me { // the server checks the role only if it still has the message
			g, err := d.sdk.Group(ctx, peer)
			if err == nil && g.Role == client.RoleMember {
				err = fmt.Errorf("only %s or an admin can delete message #%d", author, number)
			}
			if err != nil {
				return groupResult{err: err}
			}
		}
		if err := d.sdk.RemoveMessage(ctx, conversation(peer), id); err != nil {
			return groupResult{err: err}
		}
		return groupResult{finish: func(r *groupResult) {
			d.stepFor(r, talk.Arrived{Conversation: peer, From: me, Time: uint64(time.Now().UnixMilli()) << 16,
				Body: talk.Body{Kind: talk.KindDeletion, ReplyTo: id, ByAdmin: author != me}})
		}}
	})
}
