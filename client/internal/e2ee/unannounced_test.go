package e2ee

import (
	"slices"
	"strings"
	"testing"
)

// addAdmin has the server add Eve as an admin. Nobody announces her.
func (m *moderated) addAdmin() *device {
	eve := m.linkCached("eve")
	m.roles["eve"] = "ADMIN"
	m.setMembers("g_1", "alice", "bob", "carol", "eve")
	m.event(MemberChange{})
	return eve
}

// unlist takes Eve from the server's list, without an event.
func (m *moderated) unlist() {
	m.groups["g_1"] = slices.DeleteFunc(m.groups["g_1"], func(member string) bool { return member == "eve" })
}

// An unannounced admin has no right. Nothing that happens before its deletion can be read gives that one a right.
func TestAnUnannouncedAdminsDeletionNeverCounts(t *testing.T) {
	steps := map[string]func(*moderated){
		"demoted":           func(m *moderated) { m.demote("eve") },
		"left":              func(m *moderated) { m.remove("eve") },
		"listed as member":  func(m *moderated) { delete(m.roles, "eve"); m.showList() },
		"listed as gone":    func(m *moderated) { m.unlist(); m.showList() },
		"reader restarted":  func(m *moderated) { m.bob.restart() },
		"announced":         func(m *moderated) { m.alice.Promoted("g_1", "eve"); m.run() },
		"reader taken away": func(m *moderated) { m.event(MemberChange{Removed: []string{"bob"}}) }, // the server goes on listing him
	}
	for _, story := range []string{
		"demoted", "left", "listed as member", "announced",
		"demoted, left", "demoted, reader restarted, left", "demoted, listed as gone", "demoted, reader taken away", "demoted, announced",
		"listed as member, left", "listed as member, listed as gone", "listed as gone, announced",
		"reader restarted, announced, demoted", "reader taken away, listed as member",
	} {
		for _, reader := range []string{"online", "away"} {
			for _, by := range []string{"late key", "repair"} {
				t.Run(story+"/"+reader+"/"+by, func(t *testing.T) {
					m := newModerated(t)
					eve := m.addAdmin()
					target := m.post()
					if m.bob.offline = reader == "away"; m.bob.offline {
						m.bob.Offline()
					}
					bringKey := m.sendBeforeKey(eve, target)
					for step := range strings.SplitSeq(story, ", ") {
						steps[step](m)
					}
					if by == "late key" {
						bringKey()
					} else {
						m.repair(eve)
					}
					m.expectDeletions(1)
				})
			}
		}
	}
}

// The time that a backlog has for a former admin's deletions is not for one who is back without an announcement.
func TestAnAdminWhoIsBackUnannouncedHasNoRight(t *testing.T) {
	m := newModerated(t)
	m.bob.offline = true
	m.bob.Offline()
	delete(m.roles, "alice")
	m.groups["g_1"] = []string{"bob", "carol"}
	m.showList()
	m.setMembers("g_1", "alice", "bob", "carol")
	m.sendBeforeKey(m.alice, m.old)()
	m.expectDeletions(1)
}

// An announcement counts from its place in the group, also if its key is late.
func TestALateAnnouncementCoversTheDeletionsAfterIt(t *testing.T) {
	m := newModerated(t)
	eve := m.addAdmin()
	early, late := m.post(), m.post()
	bringEarly := m.sendBeforeKey(eve, early)
	bringAnnouncement := m.holdKeys(func() { m.alice.Promoted("g_1", "eve"); m.run() })
	bringLate := m.sendBeforeKey(eve, late)
	bringAnnouncement()
	bringEarly()
	bringLate()
	m.expectDeletions(2, late)
}
