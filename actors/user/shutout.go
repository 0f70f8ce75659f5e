package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A request that shuts a device out is answered only once the device can send no more. So the
// actor remembers every session that it has closed, until its gateway confirms that. The answer
// waits for those sessions (answers.onceEnded), and the request is refused while there may be others.

// kick closes a session, if there is one.
func (ss *sessions) kick(a actor.Attachment, code uint32, reason string) {
	if a.Conn == 0 {
		return
	}
	ss.u.reply(a.Conn, &nodepb.Kick{Session: a.Session, Code: code, Reason: reason})
	ss.ending = append(ss.ending, actor.Attachment{Conn: a.Conn, Session: a.Session, Device: a.Device, Ending: true})
}

// endingOf returns the sessions of a device that were told to close, and may still send.
func (ss *sessions) endingOf(device uint32) []actor.Attachment {
	return slices.DeleteFunc(slices.Clone(ss.ending), func(a actor.Attachment) bool { return a.Device != device })
}

// ended notes the close of a connection, which may belong to an unlinked device.
func (ss *sessions) ended(conn uint64) {
	ss.ending = slices.DeleteFunc(ss.ending, func(a actor.Attachment) bool {
		if a.Conn == conn {
			ss.u.answers.leave(a.Session)
		}
		return a.Conn == conn
	})
}

// refuseForSessions returns why a request that links devices or shuts them out must be repeated later, or
// nil. A session that the actor does not know could go on sending, or ask for no copy for the new device.
func (ss *sessions) refuseForSessions(ask *nodepb.Ask) *nodepb.Fault {
	linksFirstDevice := ask.GetLinkDevice() != nil && len(ss.u.devices.list) == 0
	switch {
	case !ask.NeedsAllSessions() || linksFirstDevice:
		return nil
	case ss.u.ctx.UnknownSessions:
		return fault.New(fault.Unavailable, fault.ReasonLeaderChanged,
			"the user's shard has a new leader, which has not heard from every node that may have a session; try again")
	case ss.repeatsOpenRequest(ask):
		return fault.New(fault.Unavailable, fault.ReasonOutcomeUnknown,
			"the device is unlinked, but the node that has its session has not confirmed that yet; try again")
	}
	return nil
}

// repeatsOpenRequest reports whether the device or the account is gone, and its sessions are not.
// The usual answer, that there is no such thing, would tell the caller that it can send no more.
func (ss *sessions) repeatsOpenRequest(ask *nodepb.Ask) bool {
	if !ss.u.exists() {
		return len(ss.ending) > 0
	}
	device := max(ask.GetUnlinkDevice().GetDevice(), ask.GetManageUser().GetUnlink())
	return ss.u.devices.get(device) == nil && len(ss.endingOf(device)) > 0
}
