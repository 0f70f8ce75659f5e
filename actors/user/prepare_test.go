package user

import (
	"cmp"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// worldWithAllTables gives Bob a block, a contact, a mute, a group, keys, a status post and a push
// target, which is notified of a message from Dan.
func worldWithAllTables(t *testing.T) *world {
	w := populatedWorld(t)
	w.setContact("alice", true)
	w.postStatus(&storepb.StatusRow{}, "hello")
	keys := &nodepb.PutKeys{Identity: &storepb.IdentityRow{Suite: "s", Identity: []byte("i")}, Prekeys: []*storepb.Prekey{{Kind: "k", Id: "1", Key: []byte("p")}}}
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_PutKeys{PutKeys: keys}})
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetMute{SetMute: &nodepb.SetMute{Peer: "eve", Muted: true}}})
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetPushTarget{SetPushTarget: &nodepb.SetPushTarget{Target: &storepb.PushTarget{Destination: "d"}}}})
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_Send{Send: &nodepb.Send{Origin: &nodepb.Origin{User: "dan", Device: 1}, Id: messageID("d")}}})
	joined := &storepb.MembershipChange{Group: "g_1", Account: w.state("bob").account.GetCreated()}
	w.step("bob", actor.Relayed{Step: &storepb.Step{Body: &storepb.Step_MembershipChange{MembershipChange: joined}}})
	w.done()
	return w
}

// The inputs that wake many users at once, or read a whole mailbox's conversations, must leave no
// read to the loop, whichever features the user has used.
func TestPrepareReadsAheadForFeatures(t *testing.T) {
	w := worldWithAllTables(t)
	next := &nodepb.Origin{User: "alice", Device: 2, Generation: 1}
	post := &storepb.Entry{Seq: 1, Expires: w.now + 1, Body: &storepb.Entry_Message{Message: &storepb.Message{From: "dan", Peer: "g_1"}}}
	job := &storepb.PushJob{Device: 1, Conversation: "dan", Seq: w.state("bob").index.lastSeq, Expires: w.now + 1}
	receipt := &storepb.Watermark{Peer: "alice", Read: 1, Generation: 1}
	for name, in := range map[string]actor.Input{
		"a next owner's message": &nodepb.Send{Origin: next, Id: messageID("a")},
		"a next owner's receipt": actor.Relayed{Step: &storepb.Step{Body: &storepb.Step_Watermark{Watermark: receipt}}},
		"a next owner's typing":  &nodepb.Typing{Origin: next},
		"a next owner's watch":   &nodepb.Watch{Origin: next},
		"a call":                 &nodepb.Signal{Origin: &nodepb.Origin{User: "alice"}, Wake: true},
		"a group message":        group.Push{Group: "g_1", Entries: []*storepb.Entry{post}},
		"a push job":             &nodepb.Ask{Body: &nodepb.Ask_GetPush{GetPush: &nodepb.GetPush{Job: job}}},
		"a claim of keys":        &nodepb.Ask{Body: &nodepb.Ask_GetKeys{GetKeys: &nodepb.GetKeys{Claim: true}}},
		"a profile":              &nodepb.Ask{Asker: "alice", Generation: 1, Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}},
		"status posts":           &nodepb.Ask{Asker: "alice", Body: &nodepb.Ask_ReadStatuses{ReadStatuses: &nodepb.ReadStatuses{UpTo: 1 << 63}}},
		"a new group":            &nodepb.Ask{Asker: "alice", Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: "g_2"}}},
		"a backlog":              &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Password: "pw"}}},
		"unlinking":              &nodepb.Ask{Asker: "bob", Device: 1, Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: 2}}},
		"a deletion":             &nodepb.Ask{Asker: "bob", Device: 1, Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{Password: "pw"}}},
		"expiry":                 actor.Tick{Expiry: 1 << 62},
	} {
		w.reload("bob", nil)
		s, rows := w.state("bob"), w.rowsOf("bob")
		ctx := actor.Context{Now: w.now, Level: w.level, Rows: &failingRows{Rows: rows}}
		if err := cmp.Or(s.Prepare(in, rows), s.Step(ctx, in).Err); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// The first push target needs the conversation of each group, also of one that is only reserved.
func TestFirstPushTargetWithAReservedGroup(t *testing.T) {
	w := contactWorld(t)
	target := &nodepb.SetPushTarget{Target: &storepb.PushTarget{Destination: "d"}}
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_List{List: &nodepb.List{}}})
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: "g_1"}}})
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetPushTarget{SetPushTarget: target}})
	if !w.state("bob").push.hasTargets() {
		t.Error("the target was not set")
	}
}
