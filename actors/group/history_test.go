package group

import (
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/internal/domain/feature"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The log does not bring back the text that a member has deleted for itself. It still has the
// author's deletion, for a device that kept the message.
func TestLogLeavesOutEditsOfAHiddenMessage(t *testing.T) {
	h := &channelHost{t: t, rows: map[string][]byte{}}
	h.ctx = actor.Context{Now: 1e12, Level: feature.Newest, History: actor.Retention{For: actor.Forever}, Rows: h}
	h.load(nil)
	h.ask("alice", createChannel())
	send := func(order uint64, kind clientpb.Kind, target []byte, payload string) {
		h.step(&nodepb.Send{
			Origin: &nodepb.Origin{User: "alice", Device: 1}, Account: 1, Id: idOf(order), Kind: uint32(kind), ReplyTo: target, Payload: []byte(payload),
		})
	}
	send(2, clientpb.Kind_TEXT, nil, "hidden")
	send(3, clientpb.Kind_TEXT, idOf(2), "a reply")
	send(4, clientpb.Kind_CONTROL, idOf(2), `{"edit":{"text":"hidden too"}}`)
	send(5, clientpb.Kind_CONTROL, idOf(3), `{"edit":{"text":"the reply"}}`)
	h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ClearHistory{ClearHistory: &nodepb.ClearHistory{Id: idOf(2)}}})
	send(6, clientpb.Kind_CONTROL, idOf(2), `{"delete":{}}`)

	h.hold = true
	h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: &nodepb.GroupHistory{After: 2, Limit: 10}}})
	var got []uint64
	for _, e := range h.answerOf(h.pending[0].Effects[0].(actor.ReadRows).Query).GetPage().GetEntries() {
		got = append(got, grouplog.MessageOf(e).GetOrder())
	}
	if want := []uint64{3, 5, 6}; !slices.Equal(got, want) {
		t.Errorf("got the orders %v, want %v", got, want)
	}
}

// A group's log leaves out a message that has disappeared, also if its sender gave it no ttl.
func TestLogLeavesOutWhatHasDisappeared(t *testing.T) {
	h := &channelHost{t: t, rows: map[string][]byte{}}
	h.ctx = actor.Context{Now: 1e12, Expiry: 1e12, Level: feature.Newest, Rows: h}
	h.load(nil)
	h.hold = true // its effects are for branches
	apply := func() {
		for i := range h.pending {
			h.pending[i].Effects = nil
		}
		h.commit()
		h.hold = true
	}
	h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: &nodepb.CreateGroup{}}})
	for i, payload := range []string{"before", `{"timer":{"seconds":2}}`, "disappears"} {
		kind := map[bool]clientpb.Kind{false: clientpb.Kind_TEXT, true: clientpb.Kind_CONTROL}[i == 1]
		h.step(&nodepb.Send{Origin: &nodepb.Origin{User: "alice", Device: 1}, Account: 1, Id: idOf(uint64(i + 2)), Kind: uint32(kind), Payload: []byte(payload)})
	}
	for _, want := range []int{3, 3, 2} {
		apply()
		h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: &nodepb.GroupHistory{After: 1, Limit: 10}}})
		if got := h.answerOf(h.pending[0].Effects[0].(actor.ReadRows).Query).GetPage().GetEntries(); len(got) != want {
			t.Errorf("after %d ms the log has %v", h.ctx.Now-1e12, got)
		}
		h.ctx.Now, h.ctx.Expiry = h.ctx.Now+1000, h.ctx.Expiry+1000
	}
}
