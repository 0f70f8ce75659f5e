package e2ee

import (
	"slices"
	"testing"
	"time"
)

// moderated is g_1 with its admin Alice, two old messages of Carol, and Bob, who only reads.
type moderated struct {
	*world
	alice, bob, carol *device
	old, other        string
}

func newModerated(t *testing.T) *moderated {
	w := newWorld(t)
	m := &moderated{world: w, alice: w.linkCached("alice"), bob: w.linkCached("bob"), carol: w.linkCached("carol")}
	w.roles = map[string]string{"alice": "ADMIN"}
	w.setMembers("g_1", "alice", "bob", "carol")
	m.old, m.other = m.post(), m.post()
	return m
}

// post sends a message of Carol whose id has the time, a minute from what precedes and follows it.
func (m *moderated) post() string {
	m.pass(time.Minute)
	id := idAt(m.now)
	m.carol.outbox = append(m.carol.outbox, Outgoing{ID: id, To: Conversation{Group: "g_1"}, Kind: 1, Payload: []byte("text")})
	m.run()
	m.pass(time.Minute)
	return id
}

// holdKeys keeps direct messages from Bob while send runs. bringKeys delivers them, and brings him online.
func (m *moderated) holdKeys(send func()) (bringKeys func()) {
	var held []Incoming
	m.deliver = func(to *device, in Incoming) []Incoming {
		if to == m.bob && in.Conversation.Group == "" {
			held = append(held, in)
			return nil
		}
		return []Incoming{in}
	}
	send()
	m.deliver = nil
	return func() {
		m.bob.mailbox, m.bob.offline = append(m.bob.mailbox, held...), false
		m.run()
	}
}

// sendOnce sends a message under a new key. Its sender then goes offline.
func (m *moderated) sendOnce(from *device, kind int32, payload, target string) (id string) {
	from.offline = false
	from.restart()
	id = from.postInGroup(kind, payload, target)
	from.offline = true
	return id
}

// sendWithoutKey sends a message whose key Bob does not get.
func (m *moderated) sendWithoutKey(from *device, kind int32, payload, target string) (id string) {
	m.holdKeys(func() { id = m.sendOnce(from, kind, payload, target) })
	return id
}

// sendBeforeKey sends a deletion whose key Bob gets later.
func (m *moderated) sendBeforeKey(from *device, target string) (bringKey func()) {
	return m.holdKeys(func() { m.sendOnce(from, KindControl, deletion, target) })
}

// showList lets Bob see the list of members, although he may have a backlog.
func (m *moderated) showList() {
	m.bob.groups.invalidate("g_1")
	for m.bob.admins.lookUp("g_1"); m.bob.flush(); {
	}
}

func (m *moderated) event(c MemberChange) {
	for _, d := range m.devices {
		d.mailbox = append(d.mailbox, Incoming{GroupEvent: true, Conversation: Conversation{Group: "g_1"}, Members: c})
	}
	m.run()
}

func (m *moderated) demote(user string) {
	delete(m.roles, user)
	m.event(MemberChange{Demoted: []string{user}})
}

func (m *moderated) remove(user string) {
	m.groups["g_1"] = slices.DeleteFunc(m.groups["g_1"], func(member string) bool { return member == user })
	m.event(MemberChange{Removed: []string{user}})
}

// repair lets Bob ask, and the sender answer.
func (m *moderated) repair(from *device) {
	m.bob.offline = false
	m.run()
	m.pass(senderKeyGrace)
	from.offline = false
	m.run()
	m.pass(requestInterval)
}

// rewrite makes a device answer requests for one of its messages with the deletion of target.
func (d *device) rewrite(id, target string) {
	var r sentRecord
	d.env.store.get(prefixSent+canonicalID(id), &r)
	r.Kind, r.Payload, r.ReplyTo, r.Number = KindControl, []byte(deletion), target, d.env.tick()
	d.env.store.put(prefixSent+canonicalID(id), r)
}

// expectDeletions checks how many deletions have reached Bob, and the targets of those that have an admin's right.
func (m *moderated) expectDeletions(count int, want ...string) {
	m.t.Helper()
	var got int
	var removed []string
	for _, item := range m.bob.items {
		if e := item.Entry; e != nil && string(e.Payload) == deletion {
			if got++; e.RemovedBy != "" {
				removed = append(removed, e.ReplyTo)
			}
		}
	}
	if got != count || !slices.Equal(removed, want) {
		m.t.Errorf("bob got %d deletions and removes %v, want %d and %v", got, removed, count, want)
	}
}

// A repaired deletion has the right that its sender had where the original stood, however the role has ended since.
func TestARepairedDeletionOutlastsItsAdmin(t *testing.T) {
	ends := map[string]func(*moderated){
		"demoted":            func(m *moderated) { m.demote("alice") },
		"left":               func(m *moderated) { m.remove("alice") },
		"demoted, then left": func(m *moderated) { m.demote("alice"); m.remove("alice") },
		"removed by the reader": func(m *moderated) {
			m.bob.GroupChanged("g_1", MemberChange{Removed: []string{"alice"}})
			m.remove("alice")
		},
		"listed before the event": func(m *moderated) {
			delete(m.roles, "alice")
			m.event(MemberChange{})
			m.demote("alice")
		},
		"demoted twice": func(m *moderated) {
			m.demote("alice")
			m.pass(time.Minute)
			m.roles["alice"] = "ADMIN"
			m.event(MemberChange{})
			m.demote("alice")
		},
	}
	for name, end := range ends {
		for _, reader := range []string{"online", "restarted", "away", "broken session"} {
			if name == "removed by the reader" && reader == "away" {
				continue
			}
			t.Run(name+"/"+reader, func(t *testing.T) {
				m := newModerated(t)
				if reader == "broken session" {
					m.alice.postInGroup(1, "starts the session", "")
					m.bob.lose(prefixSessions)
					m.alice.groups.state("g_1").key, m.bob.offline = nil, true
					m.alice.postInGroup(KindControl, deletion, m.old)
					m.alice.offline, m.bob.offline = true, false
					m.run()
				} else {
					m.bob.offline = reader == "away"
					m.sendWithoutKey(m.alice, KindControl, deletion, m.old)
				}
				end(m)
				if reader != "online" {
					m.bob.restart()
				}
				m.expectDeletions(0)
				m.repair(m.alice)
				m.expectDeletions(1, m.old)
			})
		}
	}
}

// A device that was away may see the list of members before its backlog. The event still divides the backlog.
func TestARepairedDeletionBehindTheListOfMembers(t *testing.T) {
	m := newModerated(t)
	m.bob.offline = true
	m.event(MemberChange{})
	m.sendWithoutKey(m.alice, KindControl, deletion, m.old)
	m.demote("alice")
	m.sendWithoutKey(m.alice, KindControl, deletion, m.other)
	m.bob.restart()
	m.repair(m.alice)
	m.expectDeletions(2, m.old)
}

// A target's id has its author's time, which may be later than that of the deletion.
func TestARepairedDeletionOfAMessageFromAFastClock(t *testing.T) {
	m := newModerated(t)
	target := idAt(m.now.Add(time.Hour))
	m.sendWithoutKey(m.alice, KindControl, deletion, target)
	m.demote("alice")
	m.repair(m.alice)
	m.expectDeletions(1, target)
}

// An announced admin's deletion in the backlog counts, although the list of members has shown its leaving.
func TestADeletionBehindAListWithoutItsAdmin(t *testing.T) {
	for _, by := range []string{"late key", "repair"} {
		t.Run(by, func(t *testing.T) {
			m := newModerated(t)
			m.bob.offline = true
			m.bob.Offline()
			bringKey := m.sendBeforeKey(m.alice, m.old)
			m.remove("alice")
			if m.showList(); by == "late key" {
				bringKey()
			} else {
				m.repair(m.alice)
			}
			m.expectDeletions(1, m.old)
		})
	}
}

// A former admin chooses what it puts into a repair, so only the deletion that the original was may count.
func TestARepairGivesAFormerAdminNoMore(t *testing.T) {
	for name, story := range map[string]func(*moderated){
		"an original after the demotion": func(m *moderated) {
			m.demote("alice")
			m.sendWithoutKey(m.alice, KindControl, deletion, m.old)
			m.remove("alice")
		},
		"a later message": func(m *moderated) {
			id := m.sendWithoutKey(m.alice, KindControl, deletion, m.old)
			m.demote("alice")
			m.alice.rewrite(id, m.post())
		},
		"another old message": func(m *moderated) {
			id := m.sendWithoutKey(m.alice, KindControl, deletion, m.old)
			m.demote("alice")
			m.alice.rewrite(id, m.other)
		},
		"an original that was a reaction": func(m *moderated) {
			id := m.sendWithoutKey(m.alice, KindControl, `{"reaction":{}}`, m.old)
			m.demote("alice")
			m.alice.rewrite(id, m.old)
		},
		"no target, like the original": func(m *moderated) {
			id := m.sendWithoutKey(m.alice, KindControl, `{"timer":{}}`, "")
			m.demote("alice")
			m.alice.rewrite(id, "")
		},
		"a message from before a role that the server gave": func(m *moderated) {
			m.demote("alice")
			m.roles["alice"] = "ADMIN"
			m.event(MemberChange{})
			m.sendWithoutKey(m.alice, KindControl, deletion, m.old)
			m.demote("alice")
		},
		"an original that was a visible message": func(m *moderated) {
			id := m.sendWithoutKey(m.alice, 1, "text", "")
			m.demote("alice")
			m.alice.rewrite(id, m.old)
		},
		"a group message with the id of the original": func(m *moderated) {
			id := m.sendWithoutKey(m.alice, KindControl, deletion, m.old)
			m.demote("alice")
			m.alice.restart()
			m.alice.mailbox, m.alice.offline = nil, false // she ignores the requests
			m.alice.outbox = append(m.alice.outbox, Outgoing{ID: id, To: Conversation{Group: "g_1"}, Kind: KindControl, ReplyTo: m.other, Payload: []byte(deletion)})
			m.run()
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newModerated(t)
			story(m)
			m.repair(m.alice)
			m.expectDeletions(1)
		})
	}
}

// An entry that could not be decrypted stands for one deletion, even if the server delivers it again.
func TestAnEntryIsRepairedOnce(t *testing.T) {
	m := newModerated(t)
	m.bob.offline = true
	id := m.sendWithoutKey(m.alice, KindControl, deletion, m.old)
	original := m.bob.mailbox[0]
	m.bob.mailbox = append(m.bob.mailbox, original)
	m.demote("alice")
	m.repair(m.alice)

	m.alice.rewrite(id, m.other)
	m.alice.sent.sendInternal(sentRecord{To: Conversation{User: "bob"}, Resends: canonicalID(id), Repair: true})
	m.run()
	m.expectDeletions(1, m.old)
	m.bob.mailbox = append(m.bob.mailbox, original)
	m.repair(m.alice)
	m.expectDeletions(1, m.old)
}

// The server can reset a former admin's account key, and give the new device the old number.
func TestARepairUnderANewKeyHasNoRight(t *testing.T) {
	m := newModerated(t)
	id := canonicalID(m.sendWithoutKey(m.alice, KindControl, deletion, m.old))
	m.demote("alice")
	m.pass(senderKeyGrace)
	m.unlink(m.alice.env.self)
	m.linked["alice"] = 0
	impostor := m.link("alice")
	impostor.send("bob", "shows the new key")
	impostor.sent.save(id, sentRecord{To: Conversation{Group: "g_1"}, Expires: m.now.Add(time.Hour)})
	impostor.rewrite(id, m.old)
	impostor.sent.sendInternal(sentRecord{To: Conversation{User: "bob"}, Resends: id, Repair: true})
	m.run()
	m.expectDeletions(1)
}

// A new device has only the server's word for the admins until it is approved.
func TestARepairAtANewDeviceFollowsItsSibling(t *testing.T) {
	m := newModerated(t)
	m.roles["carol"] = "ADMIN"
	m.event(MemberChange{})
	sibling := m.bob
	m.bob = m.link("bob")
	m.sendWithoutKey(m.carol, KindControl, deletion, m.old)
	m.demote("carol")
	sibling.lose(prefixSenderKeys) // it has no key to forward
	if _, err := sibling.Approve(m.bob.Status().Code); err != nil {
		t.Fatal(err)
	}
	m.repair(m.carol)
	m.expectDeletions(1)
}
