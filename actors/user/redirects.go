package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
)

// This file hides a drain from people. A device that was sent to another node has no session for a
// moment. Presence and notifications treat it as connected, until it is back or the host gives up on it.

func (st *step) isRedirected(device uint32) bool { return slices.Contains(st.ctx.Redirected, device) }

func (st *step) anyRedirected() bool { return len(st.ctx.Redirected) > 0 }

func (st *step) beginRedirect(device uint32) {
	st.ctx.Redirected = append(slices.Clip(st.ctx.Redirected), device)
	st.effect(actor.BeginRedirect{Device: device})
}

func (st *step) endRedirect(device uint32) {
	if st.isRedirected(device) {
		st.effect(actor.EndRedirect{Device: device})
	}
}

// shownOnline reports whether others see the user as online.
func (pr presence) shownOnline() bool { return pr.u.devices.online() || pr.u.anyRedirected() }

// notReturned does what the ends of the redirected sessions have left out.
func (pr presence) notReturned(m actor.NotReturned) {
	pr.u.push.notifyDisconnected()
	if !pr.u.devices.online() {
		pr.u.goOffline(max(m.Left, pr.u.devices.lastSeen()))
	}
}
