package host

import (
	"slices"
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A user's devices hear when a certificate is replaced, and a flood of replacements does not fill the mailbox.
func TestReplacedCertificateIsReported(t *testing.T) {
	c := newChat(t, 100)
	bob := c.register("bob2")
	tablet := c.link("bob2")
	expect := func(by *phone, certificates string, want ...uint32) {
		t.Helper()
		for _, certificate := range certificates {
			c.must(c.ask(by.own(certify(string(certificate)))))
		}
		var got []uint32
		for _, e := range c.ask(bob.own(&nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 100}}})).GetPage().GetEntries() {
			got = append(got, e.GetDeviceEvent().GetCertificateReplaced()...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("after %q, devices %v are reported, want %v", certificates, got, want)
		}
	}
	expect(bob, "a")
	expect(tablet, "aa")
	expect(tablet, "b", 2)
	expect(bob, "cdef", 2, 1)
}

// The keys of a device that has gone count, and those of a name's former owner do not.
func TestHadKeys(t *testing.T) {
	c := newChat(t, 100)
	bob := c.register("bob2")
	expect := func(when string, want bool) {
		t.Helper()
		c.crash(2)
		if got := c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_GetKeys{GetKeys: &nodepb.GetKeys{}}}).GetKeys(); got.GetHadKeys() != want {
			t.Errorf("%s: %v", when, got)
		}
	}
	c.must(c.ask(bob.own(certify("a"))))
	bob.unlink(bob)
	expect("logged out", true)
	bob = c.link("bob2")
	expect("with a device that has no keys", true)
	c.must(c.ask(bob.own(&nodepb.Ask{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}})))
	expect("deleted", false)
	bob = c.register("bob2")
	bob.unlink(bob)
	expect("the next owner", false)
}
