package host

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (c *pushChat) targetOf(p *phone) *storepb.PushTarget {
	return c.stillDue(&storepb.PushJob{User: p.origin.GetUser(), Device: p.origin.GetDevice(), Conversation: "eve1", Call: true, Expires: c.now + 60_000}).GetTarget()
}

// expectTargets checks which phones have a target: want has + or - for each.
func (c *pushChat) expectTargets(want string, phones ...*phone) {
	c.t.Helper()
	for i, p := range phones {
		if got := c.targetOf(p); (got != nil) != (want[i] == '+') {
			c.t.Fatalf("phone %d of %q has the target %v", i, want, got)
		}
	}
}

func (c *pushChat) storedTokens() (n int) {
	c.rest()
	for _, r := range c.each() {
		_ = r.store.Scan(r.cfg.Space.Prefix(), nil, func(key, _ []byte) bool {
			if _, id, _, _, _ := mailbox.Split(key); strings.HasPrefix(id, ident.PushTokenPrefix) {
				n++
			}
			return true
		})
	}
	return n
}

// A token outlives a reinstallation and a change of account. Its record must not outlive its devices.
func TestNewestRegistrationTakesTheToken(t *testing.T) {
	c := newPushChat(t)
	again := c.link("bob2")
	again.setTarget(fcmTarget("first"))
	c.expectTargets("-+", c.bob, again)

	shared := fcmTarget("first")
	shared.Shared = true
	c.bob.setTarget(shared)
	c.ann.setTarget(shared)
	c.expectTargets("+-+", c.bob, again, c.ann)
	c.crash(1)
	c.crash(2)
	c.cat.setTarget(fcmTarget("first"))
	c.expectTargets("--+", c.bob, c.ann, c.cat)
	c.ann.setTarget(shared)
	c.expectTargets("++", c.ann, c.cat)
	c.cat.setTarget(fcmTarget("first"))
	c.expectTargets("-+", c.ann, c.cat)

	c.cat.setTarget(fcmTarget("second"))
	again.setTarget(fcmTarget("third"))
	before := c.storedTokens()
	c.cat.setTarget(nil)
	c.must(c.bob.request(&nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: again.origin.GetDevice()}}}))
	if after := c.storedTokens(); before != 2 || after != 0 {
		t.Errorf("%d tokens were stored, and %d are left", before, after)
	}
}

// Among the targets of release 0.2 the last linked device wins, and any new registration beats them.
func TestOlderTargetsAreClaimed(t *testing.T) {
	c := &pushChat{chat: newChat(t, 1000)}
	phones := c.openOld("push-targets", "ann1", "bob2", "cat2")
	c.ann, c.bob, c.cat = phones[0], phones[1], phones[2]
	later := &phone{chat: c.chat, origin: &nodepb.Origin{User: "ann1", Device: 2}}
	c.expectTargets("+++-", c.bob, later, c.cat, c.ann)

	c.ann.setTarget(fcmTarget("second"))
	for _, user := range []string{"ann1", "bob2", "cat2"} {
		c.must(c.ask(user, &nodepb.Ask{Body: &nodepb.Ask_ClaimPush{ClaimPush: &nodepb.ClaimPush{Device: 1}}}))
	}
	c.expectTargets("-+-+", c.bob, later, c.cat, c.ann)
}

// Only an unbroken run of days drops a target.
func TestUnresolvedTargetIsDropped(t *testing.T) {
	c := newPushChat(t)
	for _, unresolved := range []bool{true, true, false, true, true, true} {
		c.expectTargets("+", c.bob)
		c.jump(limits.PushUnresolved * 2 / 3)
		c.must(c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_NotePushHost{NotePushHost: &nodepb.NotePushHost{Device: 1, Target: c.targetOf(c.bob), Unresolved: unresolved}}}))
	}
	c.expectTargets("-", c.bob)
}
