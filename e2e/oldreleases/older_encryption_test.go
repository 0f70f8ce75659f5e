//go:build linux

package oldreleases

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// People upgrade at different times. Olga has the older SDK and Nina the current one, and whatever
// one writes, the other must read. Then Olga upgrades, and keeps her sessions and sender keys.
func TestOlderSDKEncrypts(t *testing.T) {
	older, current := harness.OldestEncrypting.Program(t, "talker"), harness.CurrentProgram(t, "talker")
	s := harness.StartServer(t)
	for _, user := range []string{"olga", "nina", "otto", "nick"} {
		harness.Register(t, s, user, "correct horse")
		// Use up the daily lookup limit. Members of a group must not need lookups to reach each other.
		token := harness.LinkDevice(t, s, user, "correct horse")
		s.ExpectStatus(200, "POST /v1/contacts/lookup", token, harness.LookupBody(0, 1000))
		s.ExpectStatus(204, "DELETE /v1/devices/1", token, "")
	}
	olga, nina := harness.NewTalker(t, s, "olga", older), harness.NewTalker(t, s, "nina", current)
	otto, nick := harness.NewTalker(t, s, "otto", older), harness.NewTalker(t, s, "nick", current)
	group, members := olga.Do("create", "nina"), []*harness.Talker{olga, nina}
	inGroup := func(when string) {
		t.Helper()
		for _, d := range members {
			text := when + "-in-the-group-from-" + d.User
			d.Do("say", group, text)
			for _, reader := range members {
				if reader != d {
					reader.Reads(text)
				}
			}
		}
	}
	everywhere := func(when string) {
		t.Helper()
		nina.Tells("olga", when+"-from-nina", olga)
		olga.Tells("nina", when+"-from-olga", nina)
		inGroup(when)
	}
	everywhere("first")

	// Both SDK versions must decrypt the deletion of a group message. The sender is stopped while the reader decrypts,
	// so that the sender cannot hide a decryption failure by resending the message.
	for _, pair := range [][2]*harness.Talker{{olga, nina}, {nina, olga}} {
		d, reader := pair[0], pair[1]
		reader.Stop()
		d.Do("retract", group, "retracted")
		d.Stop()
		reader.Start()
		reader.Reads("retracted")
		reader.Reads(`{"delete":{}}`)
		d.Start()
	}

	for _, d := range members {
		d.Restart()
		everywhere("after-a-restart-of-" + d.User)
	}

	// A device that is restored from a backup has an outdated ratchet state, so it must ask its peer to resend the next
	// message.
	for _, pair := range [][2]*harness.Talker{{olga, nina}, {nina, olga}} {
		d, other := pair[0], pair[1]
		restore := d.BackUp()
		for i := range 2 {
			d.Tells(other.User, fmt.Sprint("forgotten-", i), other)
			other.Tells(d.User, fmt.Sprint("forgotten-answer-", i), d)
		}
		restore()
		other.Tells(d.User, "repaired-for-"+d.User, d)
		everywhere("after-a-restore-of-" + d.User)
	}

	// Olga and Nina each add a member who runs the other SDK version.
	olga.Do("add", group, "nick")
	nina.Do("add", group, "otto")
	members = []*harness.Talker{nina, olga, otto, nick}
	inGroup("with-newcomers")

	// A block hides direct messages, but not the group's. Nina must take a new sender key from a
	// user whom she has blocked: Olga makes one when a member leaves.
	for _, pair := range [][2]*harness.Talker{{olga, nina}, {nina, olga}} {
		d, blocked := pair[0], pair[1]
		d.Do("block", blocked.User)
		if d == nina {
			olga.Do("remove", group, "otto")
			members = []*harness.Talker{nina, olga, nick}
		}
		blocked.Tells(d.User, "hidden")
		inGroup("blocked-by-" + d.User)
		d.Do("unblock", blocked.User)
		everywhere("unblocked-by-" + d.User)
	}

	olga.Do("add", group, "otto")
	members = []*harness.Talker{olga, nina, otto, nick}
	inGroup("together-again")

	// These wait for the upgrade, under keys that the older SDK has stored. Their senders then go
	// away, so that no repair can hide a key that was lost.
	olga.Stop()
	otto.Tells(group, "waiting-from-otto", nina, nick)
	nick.Tells(group, "waiting-from-nick", nina, otto)
	nina.Tells("olga", "waiting-from-nina")
	for _, d := range []*harness.Talker{nina, otto, nick} {
		d.Stop()
	}
	olga.Program = current
	olga.Start()
	olga.ReadsInAnyOrder("waiting-from-otto", "waiting-from-nick", "waiting-from-nina")
	for _, d := range []*harness.Talker{nina, otto, nick} {
		d.Start()
	}
	everywhere("after-the-upgrade")
	olga.Tells("otto", "to-the-older", otto)
	otto.Tells("olga", "from-the-older", olga)
	olderSDKUnderRules(t, s, older, current)
}

// The keys of a group must pass the rules, whichever SDK sends them.
func olderSDKUnderRules(t *testing.T, s *harness.Server, older, current string) {
	var members []*harness.Talker
	for i, program := range []string{older, older, current} {
		user := fmt.Sprint("stranger", i)
		harness.Register(t, s, user, "correct horse")
		members = append(members, harness.NewTalker(t, s, user, program))
	}
	s.Set("users-cannot", "start-chats,create-groups,edit-profile,look-up")
	group := s.ExpectStatus(201, "POST /v1/server/groups", s.APIKey(), `{"owner":"stranger0","members":["stranger1","stranger2"]}`)["group"]
	for i, d := range members {
		d.Tells(fmt.Sprint(group), "from-"+d.User, members[(i+1)%3], members[(i+2)%3])
	}
}
