package user

import (
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// badgeChanged updates the badges after the unread count has changed without a new message. It
// skips the device that caused the change, if by is not 0. A job reads the count when it runs, so
// it also stands for the changes until then.
func (n *notifier) badgeChanged(by uint32) {
	now := n.u.ctx.Now
	if n.u.ctx.Level < feature.Recovery {
		return
	}
	for _, d := range n.u.devices.list {
		p := d.push
		if p == nil || d.number() == by || p.badgeWaits && now-p.badgeAt < millis(limits.BadgeDelay) || !n.takesBadges(d) {
			continue
		}
		p.badgeAt, p.badgeWaits = now, true
		e := n.jobFor(d, &storepb.PushJob{BadgeOnly: true, Expires: now + millis(limits.JobLife)})
		e.Job.NotBefore, e.BestEffort = now+millis(limits.BadgeDelay), true
		n.u.effect(e)
	}
}

// unreadFell is badgeChanged for one conversation, which may be muted.
func (n *notifier) unreadFell(peer string, by uint32) {
	if n.hasTargets() && peer != n.u.id && !convListOf(n.u).muted(peer, n.u.ctx.Now) {
		n.badgeChanged(by)
	}
}

// takesBadges reports whether a device can get a badge without showing a message. Apple's system
// sets the badge itself. Elsewhere the app does, so it must have asked.
func (n *notifier) takesBadges(d *device) bool {
	target := pushTargetsOf(n.u).target(d)
	return target.GetBadges() || target.GetApns() != nil
}

// takeBadgeJob reports whether a job is the device's newest for its badge, and notes that it has read the count.
func (n *notifier) takeBadgeJob(d *device, job *storepb.PushJob) bool {
	if job.GetExpires() < d.push.badgeAt+millis(limits.JobLife) {
		return false
	}
	d.push.badgeWaits = false
	return n.takesBadges(d)
}
