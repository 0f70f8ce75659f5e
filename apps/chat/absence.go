package chat

import (
	"context"
	"errors"
	"time"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// absenceRecheck is how often the SDK is asked about an absent user. No event reports a login.
const absenceRecheck = 5 * time.Second

// absences is the controller's state for the users whom lines wait for.
type absences struct {
	checking  map[string]bool // the users who are being looked up
	checkedAt time.Time
}

// absenceReport is the outcome of one lookup. returned is nil unless the user is back.
type absenceReport struct {
	user     string
	returned *talk.Returned
}

// absenceOf returns the event for a line that was refused because nobody could read it, or else nil.
// It runs on the receiving goroutine.
func (d *controller) absenceOf(ctx context.Context, e client.Event) talk.Event {
	settled, ok := e.(*client.Settled)
	if !ok || settled.To.User == "" {
		return nil
	}
	refusal, ok := errors.AsType[*client.Error](settled.Err)
	if !ok || refusal.Reason != client.ReasonNoReadableDevice {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if safety, err := d.sdk.Safety(ctx, settled.To.User); err != nil || safety.Keyless {
		return nil // the user may be logged in, so that waiting would not help
	}
	// The user may be back with another key by now, so only the refusal has the right number.
	return talk.Absent{Conversation: settled.To.User, Number: refusal.SafetyNumber}
}

// checkAbsences looks up the absent users after an event, if that is due.
func (d *controller) checkAbsences(e talk.Event) {
	switch e := e.(type) {
	case talk.Drained:
	case talk.Arrived:
		if c := d.model.Conversation(e.From); c == nil || !c.IsAbsent() {
			return
		}
	case talk.Aged:
		if time.Since(d.absences.checkedAt) < absenceRecheck {
			return
		}
	default:
		return
	}
	if d.model.Link.State != talk.Online {
		return
	}

	d.absences.checkedAt = time.Now()
	for _, c := range d.model.List() {
		if !c.IsAbsent() || d.absences.checking[c.Peer] {
			continue
		}
		user, waiting := c.Peer, c.Unsettled()
		d.absences.checking[user] = true
		d.background(func(ctx context.Context) (string, error) {
			d.deliver(d.ctx, update{absence: &absenceReport{user, lookUpAbsent(ctx, d.sdk, user, waiting)}})
			return "", nil
		})
	}
}

// lookUpAbsent returns nil while a user is absent. So it does after an error, and the next check tries again.
func lookUpAbsent(ctx context.Context, sdk *client.Client, user string, waiting []talk.Post) *talk.Returned {
	if back, err := sdk.HasReader(ctx, user); err != nil || !back {
		return nil
	}
	safety, err := sdk.Safety(ctx, user)
	if err != nil {
		return nil
	}

	returned := &talk.Returned{Conversation: user, Number: safety.Number}
	for _, p := range waiting {
		if p.Content == nil || p.Content.Body.File == "" {
			continue
		}
		content, err := client.ParseContent(client.KindDocument, []byte(p.Content.Body.File))
		if err != nil {
			continue
		}
		if _, err := sdk.RenewMedia(ctx, content.GetMedia().GetId()); errors.Is(err, client.ErrNotFound) {
			returned.Expired = append(returned.Expired, p.ID)
		} else if err != nil {
			return nil
		}
	}
	return returned
}
