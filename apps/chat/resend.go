package chat

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// resend runs /resend for a line of the open conversation that has expired or is unconfirmed, or that a recipient could not read.
// If changes of the line were lost, it sends those.
func (d *controller) resend(l *talk.Line, asNew bool, now time.Time) ([]talk.Effect, error) {
	peer, id, number := d.model.Open, l.ID, l.Number
	offer := fmt.Sprintf("/resend #%d new sends it as a new message", number)
	if asNew {
		draft, err := draftOf(talk.Arrived{Conversation: peer, Body: l.Body})
		if err != nil {
			return nil, fmt.Errorf("the history does not have the content of message #%d", number)
		}
		draft.To, draft.ReplyTo = conversation(peer), l.Body.ReplyTo
		return d.compose(draft, fmt.Sprintf("/resend #%d new", number), now)
	}
	if lost := d.model.Conversation(peer).LostChanges(l, d.model.Me); len(lost) > 0 {
		return d.resendChanges(lost, now)
	}
	if l.Edited != 0 { // the SDK keeps the text from before the edit
		return nil, fmt.Errorf("message #%d was edited; %s", number, offer)
	}
	users := d.model.Conversation(peer).CannotRead(l)
	if d.model.Conversation(peer).State(l, d.model.Me) == talk.Unconfirmed {
		return nil, fmt.Errorf("the server lost message #%d in a restore; %s", number, offer)
	}
	if len(users) == 0 {
		return nil, fmt.Errorf("message #%d has expired; %s", number, offer)
	}
	d.startGroupCall(func(ctx context.Context) (r groupResult) {
		var sent, gone []string
		for _, user := range users {
			switch err := d.sdk.SendAgain(ctx, id, user); {
			case err == nil:
				sent = append(sent, user)
			case reasonOf(err) == client.ReasonCannotResend || errors.Is(err, client.ErrNoEncryption):
				gone = append(gone, user)
			default:
				r.err = errors.New(explainRefusal(err, client.With(user)))
			}
		}
		if len(sent) > 0 {
			d.deliver(ctx, update{notice: fmt.Sprintf("message #%d is on its way to %s again", number, screen.Users(sent))})
		}
		if len(gone) > 0 && r.err == nil {
			r.err = fmt.Errorf("cannot resend it to %s; %s", screen.Users(gone), offer)
		}
		return r
	})
	return nil, nil
}

// resendChanges makes changes once more. That works on any device, and alters nothing for those who have them.
func (d *controller) resendChanges(lost []talk.LostChange, now time.Time) (shown []talk.Effect, err error) {
	for _, c := range lost {
		draft, err := draftOf(c.Change)
		if err != nil {
			return shown, err
		}
		effects, err := d.compose(draft, fmt.Sprintf("/resend #%d", c.Line.Number), now)
		if shown = append(shown, effects...); err != nil {
			return shown, err
		}
	}
	return shown, nil
}
