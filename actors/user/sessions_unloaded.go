package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Most sessions end long after their user has hibernated. This file ends them without loading the user.

// caughtUp reports whether the end of a device's session would change only its last-seen time and the
// user's presence: it has no ack to apply, no notification becomes due, and no request waits for it.
func (ss *sessions) caughtUp(d *device) bool {
	return d.att.Live && d.cursor >= d.att.Pushed && len(ss.ending) == 0
}

// detachUnloaded implements actor.Kind.Detach. It does what sessions.detach does for a session that has
// caught up, or that the user does not know. The user's timer may stay, because a disconnect only postpones deadlines.
func detachUnloaded(ctx actor.Context, id string, attachments []actor.Attachment, m *nodepb.Detach) (actor.Output, bool) {
	conn := m.GetOrigin().GetConn()
	i := slices.IndexFunc(attachments, func(a actor.Attachment) bool { return a.Conn == conn })
	if i < 0 {
		return actor.Output{}, m.GetAcked() == 0 && !m.GetMoving()
	}
	ended := attachments[i]
	if !ended.CaughtUp || m.GetAgain() || m.GetAcked() > ended.Pushed {
		return actor.Output{}, false
	}

	st := step{user: id, ctx: ctx, out: actor.Output{Lazy: true}}
	if m.GetAcked() > 0 {
		st.reply(conn, &nodepb.Detached{User: id, Device: ended.Device, Acked: m.GetAcked()})
	}
	st.put(mailbox.Seen, mailbox.U32(ended.Device), &storepb.SeenRow{LastSeen: ctx.Now})
	isBack := slices.ContainsFunc(attachments, func(a actor.Attachment) bool { return a.Device == ended.Device && a.Next })
	if m.GetMoving() && !isBack {
		st.beginRedirect(ended.Device)
	}
	staysOnline := slices.ContainsFunc(attachments, func(a actor.Attachment) bool { return a.Conn != conn && !a.Parked() })
	if !staysOnline {
		st.goOffline(ctx.Now)
	}
	st.raisePresence()
	return st.out, true
}
