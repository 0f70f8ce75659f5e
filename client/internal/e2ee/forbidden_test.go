package e2ee

import "testing"

// A server that forbids encryption gets no plaintext without the user's agreement, which holds for one
// conversation and ends with the rule.
func TestForbiddenEncryptionNeedsAgreement(t *testing.T) {
	w, toBob := newWorld(t), Conversation{User: "bob"}
	alice := w.link("alice")
	w.link("bob")
	w.linkPlain("bot")
	w.setMembers("g_1", "alice", "bob")
	alice.send("bob", "secret")
	alice.AllowPlaintext(toBob) // too early to count
	alice.SetForbidden(true)
	alice.send("bob", "secret")
	alice.send("bot", "plain as ever")
	alice.expectRefused(ReasonForbidden)

	alice.AllowPlaintext(toBob)
	w.run()
	alice.restart()
	if s := alice.Lookup(toBob); s.Encrypted || s.Wait || s.Refusal != nil || alice.IsEncrypted(toBob) {
		t.Errorf("after the agreement: %+v", s)
	}
	alice.send("g_1", "secret")
	alice.expectRefused(ReasonForbidden)
	if s := w.until(func() Sealed { return alice.EncryptStatus([]string{"bob"}, 1, nil) }); s.Refusal == nil {
		t.Errorf("a status post: %+v", s)
	}

	alice.SetForbidden(false)
	alice.send("bob", "secret")
	alice.expectRefused()
	alice.SetForbidden(true)
	alice.send("bob", "secret")
	alice.expectRefused(ReasonForbidden)
	w.expectHidden("secret")
}

// A user whom the rules hide is not logged out. A send names the rule, and a status post is encrypted all the same.
func TestAHiddenUser(t *testing.T) {
	w := newWorld(t)
	alice, bob := w.link("alice"), w.link("bob")
	w.hidden = []string{"bob"}
	if s := w.until(func() Sealed { return alice.EncryptStatus([]string{"bob"}, 1, []byte("secret")) }); !s.Encrypted {
		t.Errorf("the post is %+v, refused with %+v", s, s.Refusal)
	}
	alice.send("bob", "refused")
	alice.expectRefused("look_up")
	w.hidden = nil
	alice.send("bob", "allowed")
	bob.expect("encrypted allowed")
}
