package e2ee

import (
	"fmt"
	"testing"
)

// However many have left a group, each of them can ask for a deletion that it could not decrypt.
func TestADeletionIsRepairedForEveryFormerMember(t *testing.T) {
	w := newWorld(t)
	alice, users := w.link("alice"), []string{"alice"}
	var former []*device
	for i := range 20 {
		users = append(users, fmt.Sprint("user", i))
		former = append(former, w.link(users[i+1]))
	}
	w.setMembers("g_1", users...)
	id := alice.postInGroup(1, "secret", "")
	for _, d := range former {
		d.expect("encrypted secret")
		d.leave()
	}
	for _, d := range former {
		d.lose(prefixSessions)
		d.offline = true
	}

	alice.postInGroup(KindControl, deletion, id)
	alice.restart()
	for _, d := range former {
		d.offline = false
		w.run()
		d.expect("encrypted " + deletion)
	}
}

// Messages and the deletions for former members are both bounded, and neither displaces the other.
func TestDeletionsForFormerMembersHaveTheirOwnLimit(t *testing.T) {
	alice := newWorld(t).link("alice")
	save := func(prefix string, count int, r sentRecord) {
		for i := range count {
			r.Number, r.Expires = uint64(i), alice.env.now().Add(sentRetention)
			alice.sent.save(fmt.Sprint(prefix, i), r)
		}
		alice.flush()
		alice.restart()
	}
	save("early", sentCount, sentRecord{})
	save("deletion", formerCount+1, sentRecord{Internal: true, OnlyIDs: true})
	save("late", 1, sentRecord{})

	for prefix, want := range map[string]int{"early": sentCount - 1, "deletion": formerCount, "late": 1} {
		if got := len(alice.env.store.keys(prefixSent + prefix)); got != want {
			t.Errorf("%d records of %q are kept, want %d", got, prefix, want)
		}
	}
}
