package e2ee

import (
	"slices"
	"testing"

	"github.com/google/uuid"
)

func (d *device) postInGroup(kind int32, payload, target string) (id string) {
	id = uuid.NewString()
	d.outbox = append(d.outbox, Outgoing{ID: id, To: Conversation{Group: "g_1"}, Kind: kind, ReplyTo: target, Payload: []byte(payload)})
	d.w.run()
	return id
}

// leave removes a member of g_1, whom the server then names for every message.
func (d *device) leave() {
	w, user := d.w, d.env.self.User
	w.former = append(w.former, user)
	d.mailbox = append(d.mailbox, Incoming{GroupEvent: true, Conversation: Conversation{Group: "g_1"}, Members: MemberChange{Removed: []string{user}}})
	w.setMembers("g_1", slices.DeleteFunc(slices.Clone(w.groups["g_1"]), func(member string) bool { return member == user })...)
}

// A former member gets a deletion as a member would, and obeys only the admins that it knew.
func TestADeletionReachesFormerMembers(t *testing.T) {
	w := newWorld(t)
	alice, bob, carol, eve := w.link("alice"), w.link("bob"), w.link("carol"), w.link("eve")
	w.roles = map[string]string{"alice": "OWNER"}
	w.setMembers("g_1", "alice", "bob", "carol", "eve")
	id := bob.postInGroup(1, "secret", "")
	carol.leave()
	carol.expect("encrypted secret")
	w.roles["eve"], w.blocks[[2]string{"carol", "bob"}] = "ADMIN", true
	for from, admin := range map[*device]string{bob: "", eve: "", w.approved(alice): "alice"} {
		carol.restart()
		from.postInGroup(KindControl, `{"delete":{},"more":"for members"}`, id)
		items := carol.items
		carol.expect("encrypted " + deletion)
		if e := items[0].Entry; e.Conversation.Group != "g_1" || e.ReplyTo != id || e.From != from.env.self || e.RemovedBy != admin || e.Order != 0 {
			t.Errorf("the deletion of %s is %+v", from.env.self, e)
		}
	}
}

// A group's entries wait in its log, so a direct message can overtake them.
func TestADeletionOvertakesItsTarget(t *testing.T) {
	w := newWorld(t)
	alice, bob, carol := w.link("alice"), w.link("bob"), w.link("carol")
	w.setMembers("g_1", "alice", "bob", "carol")
	carol.offline = true
	id, other := bob.postInGroup(1, "secret", ""), bob.postInGroup(1, "stays", "")
	bob.postInGroup(KindControl, `{"edit":{"text":"secret"}}`, id)
	carol.leave()
	bob.postInGroup(KindControl, deletion, id)
	alice.postInGroup(KindControl, deletion, other) // without the right
	slices.SortStableFunc(carol.mailbox, func(a, b Incoming) int { return len(a.Conversation.Group) - len(b.Conversation.Group) })
	carol.offline = false
	w.run()
	carol.expect("encrypted stays")
}

// Whoever has left cannot use direct messages to delete in the group, and members get no second deletion.
func TestMembersGetNoDirectDeletion(t *testing.T) {
	w := newWorld(t)
	alice, bob, carol := w.link("alice"), w.link("bob"), w.link("carol")
	w.setMembers("g_1", "alice", "bob", "carol")
	id := carol.postInGroup(1, "stays", "")
	carol.leave()
	carol.sent.sendControl("bob", nil, control{Deleted: &groupMessage{"g_1", id}})
	w.run()
	bob.expect("encrypted stays")
	w.former = []string{"bob"} // it has returned
	alice.postInGroup(KindControl, deletion, uuid.NewString())
	bob.expect("encrypted " + deletion)
}

// Leaving ends the list of readers, which was all that kept an unannounced admin from deleting.
func TestAFormerMemberObeysNoUnannouncedAdmin(t *testing.T) {
	w := newWorld(t)
	bob, carol, eve := w.link("bob"), w.link("carol"), w.link("eve")
	w.setMembers("g_1", "bob", "carol")
	bob.postInGroup(1, "first", "")
	w.roles = map[string]string{"eve": "ADMIN"}
	for range 2 { // the second event is that of the role
		w.setMembers("g_1", "bob", "carol", "eve")
	}
	carol.leave()
	carol.items = nil
	eve.postInGroup(KindControl, deletion, idAt(w.now))
	if len(carol.items) != 1 || carol.items[0].Entry.RemovedBy != "" {
		t.Errorf("carol got %s", toJSON(carol.items))
	}
}

// A deletion waits for the group's roles. The sender's later messages use up the keys meanwhile, and the
// sender may never be back to repair it.
func TestADeletionOutlastsLaterMessages(t *testing.T) {
	for _, c := range []struct{ newKey, former, restart bool }{{}, {newKey: true}, {former: true}, {restart: true}, {former: true, restart: true}} {
		w := newWorld(t)
		alice, bob := w.link("alice"), w.link("bob")
		w.link("carol")
		w.setMembers("g_1", "alice", "bob", "carol")
		id, to := alice.postInGroup(1, "secret", ""), "g_1"
		bob.expect("encrypted secret")
		if c.former {
			to = "bob"
			bob.leave()
		}
		bob.offline = true
		alice.postInGroup(KindControl, deletion, id)
		if c.newKey {
			alice.restart()
		}
		for range 2 {
			alice.send(to, "bye")
		}
		alice.offline = true

		bob.restart()
		for _, in := range bob.mailbox { // all before the server's first answer
			bob.Receive(in)
		}
		if bob.mailbox = nil; c.restart {
			bob.env.effects.Calls = nil
			bob.flush()
			bob.restart()
		}
		bob.offline = false
		w.run()
		count := func(payload string) (n int) {
			for _, item := range bob.items {
				if item.Entry != nil && string(item.Entry.Payload) == payload && item.Protection == Encrypted {
					n++
				}
			}
			return n
		}
		if count(deletion) != 1 || count("bye") != 2 || !c.former && string(bob.items[0].Entry.Payload) != deletion {
			t.Errorf("%+v: bob got %d deletions and %d texts, and first %s", c, count(deletion), count("bye"), bob.items[0].Entry.Payload)
		}
	}
}

// An offline reader obeys a deletion that an admin made in its role, whatever has happened since. It obeys no later one.
func TestADeletionOutlastsItsAdminAndItsGroup(t *testing.T) {
	for _, after := range []string{"reader removed", "admin demoted", "admin left"} {
		for _, atOnce := range []bool{false, true} { // the whole backlog comes before the server's first answer
			w := newWorld(t)
			alice, bob, carol := w.link("alice"), w.link("bob"), w.link("carol")
			w.roles = map[string]string{"alice": "ADMIN"}
			w.setMembers("g_1", "alice", "bob", "carol")
			first, second := carol.postInGroup(1, "first", ""), carol.postInGroup(1, "second", "")
			bob.items, bob.offline = nil, true
			alice.postInGroup(KindControl, deletion, first)
			switch after {
			case "reader removed":
				bob.leave()
				w.former = nil // he was a member at the deletion
			case "admin left":
				bob.mailbox = append(bob.mailbox, Incoming{GroupEvent: true, Conversation: Conversation{Group: "g_1"}, Members: MemberChange{Removed: []string{"alice"}}})
				w.groups["g_1"] = []string{"bob", "carol"}
			default:
				delete(w.roles, "alice")
				bob.mailbox = append(bob.mailbox, Incoming{GroupEvent: true, Conversation: Conversation{Group: "g_1"}, Members: MemberChange{Demoted: []string{"alice"}}})
				alice.postInGroup(KindControl, deletion, second)
			}
			bob.restart()
			for ; atOnce && len(bob.mailbox) > 0; bob.mailbox = bob.mailbox[1:] {
				bob.Receive(bob.mailbox[0])
			}
			bob.offline = false
			w.run()
			var removed []string
			for _, item := range bob.items {
				if item.Entry != nil && item.Entry.RemovedBy == "alice" {
					removed = append(removed, item.Entry.ReplyTo)
				}
			}
			if !slices.Equal(removed, []string{first}) {
				t.Errorf("%s, at once %v: bob removes %v, want only %s", after, atOnce, removed, first)
			}
		}
	}
}
