package host

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func encrypting() *nodepb.UpdateGroup { return &nodepb.UpdateGroup{Encrypted: proto.Bool(true)} }

// tellsGroup reports whether action makes bob2's actor send an update to the group. The group's shard has no leader
// during the action, so any update stays in the outbox, where tellsGroup counts it.
func (c *chat) tellsGroup(action func()) bool {
	c.rest()
	c.shards[1].Follow()
	action()
	c.after(time.Second)
	told := c.stored(2, "", mailbox.Outbox) > 0
	c.crash(1)
	c.after(5 * time.Second)
	return told
}

func linking() *nodepb.Ask {
	return &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}}
}

// A user may be in a thousand groups. If unencrypted groups were not skipped, each login would write to all of them.
func TestNewDevicesSkipUnencryptedGroups(t *testing.T) {
	c := newChat(t, 100)
	bob := c.team("ann1", "bob2")[1]
	link := func() { c.start("bob2", linking()) }
	if c.tellsGroup(link) || c.tellsGroup(func() { c.start(bob.own(certify("a"))) }) {
		t.Error("an unencrypted group hears of a new device, or of its keys")
	}
	tablet := c.link("bob2")
	if !c.tellsGroup(func() { c.start(bob.own(unlinking(tablet))) }) {
		t.Error("the group does not hear of a removed device")
	}

	c.must(c.update("ann1", encrypting()))
	if !c.tellsGroup(link) {
		t.Error("a group that has become encrypted does not hear of a new device")
	}
}

// Below level 14, a node of release 0.9 may turn on a group's encryption without notifying the members. So members must
// report new devices to every group.
func TestNoGroupIsSkippedBeforeLevel14(t *testing.T) {
	c := newChat(t, 100)
	c.level = feature.Level13
	c.team("ann1", "bob2")
	if !c.tellsGroup(func() { c.start("bob2", linking()) }) {
		t.Error("the group does not hear of a new device")
	}
}

// A member links a device after the group turns on encryption, but before the group's notice
// arrives. The notice must make the member report the device.
func TestDeviceLinkedBeforeTheNoticeRaisesTheEpoch(t *testing.T) {
	c := newChat(t, 100)
	c.team("ann1", "bob2")
	c.shards[2].Follow()
	encrypted := c.must(c.update("ann1", encrypting())).GetGroup().GetEpoch()
	c.shards[1].Follow()
	c.crash(2)
	c.link("bob2")

	c.crash(1)
	c.after(5 * time.Second)
	if epochs := c.memberEpochs(); epochs[0] != encrypted || epochs[1] <= encrypted {
		t.Errorf("the group was encrypted at epoch %d, and its members are at %v", encrypted, epochs)
	}
}

// The encryption notice and the member's addition take different paths, so the notice can arrive first.
func TestNoticeOvertakesTheAddition(t *testing.T) {
	c := newChat(t, 100)
	c.team("ann1")
	c.register("bob2")
	account := c.reserve("ann1", "bob2").GetReserved().GetAccount()
	c.tell("bob2", relayedStep(&storepb.Step{Body: &storepb.Step_GroupEncrypted{GroupEncrypted: team}}))
	joined := &storepb.MembershipChange{Group: team, Account: account, UnencryptedEra: 1}
	c.tell("bob2", relayedStep(&storepb.Step{Body: &storepb.Step_MembershipChange{MembershipChange: joined}}))
	if !c.tellsGroup(func() { c.start("bob2", linking()) }) {
		t.Error("the group does not hear of a new device")
	}
}

// These bytes are a user's membership row for an unencrypted group, as level 14 stores it. The first row is from the
// current era, and the second is from another era.
func TestStoredUnencryptedMembership(t *testing.T) {
	for row, told := range map[string]bool{"\x08\x01\x28\x01": false, "\x08\x01\x28\x07": true} {
		c := newChat(t, 100)
		c.team("ann1", "bob2")
		key := append(append(c.shards[2].rowsOf("bob2").Base, byte(table.Memberships)), team...)
		c.shards[2].store.Put(key, []byte(row))
		c.crash(2)
		if got := c.tellsGroup(func() { c.start("bob2", linking()) }); got != told {
			t.Errorf("row %q: the group is told: %v", row, got)
		}
	}
}

func relayedStep(step *storepb.Step) actor.Input { return actor.Relayed{Step: step} }
