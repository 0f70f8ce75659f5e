package chat

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

const removalPause = time.Second

// noteDeletion keeps the plaintext target of a queued deletion in a group, which may be encrypted by now.
func (d *controller) noteDeletion(p talk.Post) {
	if p.Content == nil || p.Content.Body.Kind != talk.KindDeletion || !talk.IsGroup(p.Conversation) {
		return
	}
	target, lines := p.Content.Body.ReplyTo, d.model.Conversation(p.Conversation).Lines
	if !slices.ContainsFunc(lines, func(l *talk.Line) bool { return l.ID == target && l.Body.Protection == talk.Encrypted }) {
		d.deletions.Store(p.ID, target)
	}
}

// finishDeletion has the server remove a noted target, because only a removal reaches
// those who have left. It runs before the result is stored, so the next run repeats it after a crash.
func (d *controller) finishDeletion(ctx context.Context, e *client.Settled) {
	noted, _ := d.deletions.LoadAndDelete(e.ID)
	target, ok := noted.(string)
	if !ok || e.Err != nil {
		return
	}
	calls, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for {
		err := d.sdk.RemoveMessage(calls, e.To, target)
		// The server may no longer have the message.
		if refusal := (*client.Error)(nil); err == nil || errors.As(err, &refusal) && !refusal.Retryable {
			return
		}
		select {
		case <-time.After(removalPause):
		case <-calls.Done():
			d.deliver(ctx, update{notice: "those who have left the group may keep the deleted message: " + explain(err)})
			return
		}
	}
}
