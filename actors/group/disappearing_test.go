package group

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Subscribers, gateways and polls all step over a post from the end of its timer on, and over what is left of
// it later, even while the clock is not trusted. A page of nothing else still moves them forward.
func TestChannelStepsOverDisappearedPosts(t *testing.T) {
	h := newChannelHost(t, "bob")
	order := uint64(1)
	post := func(kind clientpb.Kind, payload string) {
		order++
		h.ctx.Now += 10 // the channel's rate
		h.step(&nodepb.Send{Origin: &nodepb.Origin{User: "alice", Device: 1}, Account: 1, Id: idOf(order), Kind: uint32(kind), Payload: []byte(payload)})
	}
	post(clientpb.Kind_CONTROL, `{"timer":{"seconds":60}}`)
	for range limits.PageEntries + 1 {
		post(clientpb.Kind_TEXT, "secret")
	}
	post(clientpb.Kind_CONTROL, `{"timer":{}}`)
	h.out = nil
	h.read("bob", order-2)
	h.expect(fmt.Sprintf("page [%d %d] to %[2]d", order-1, order))

	expectSkipped := func() {
		t.Helper()
		const firstPage = 2 + limits.PageEntries
		h.read("bob", 2)
		h.read("bob", firstPage)
		h.follow(order-2, 0)
		h.expect(fmt.Sprint("page [] to ", firstPage), fmt.Sprintf("page [%d] to %[1]d", order), fmt.Sprintf("update [%d] to %[1]d without []", order))
		h.hold = true
		h.ask("bob", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_History{History: &nodepb.GroupHistory{After: order - 2, Limit: 10}}})
		if got := h.answerOf(h.pending[0].Effects[0].(actor.ReadRows).Query).GetPage().GetEntries(); len(got) != 1 {
			t.Errorf("a poll gets %v", got)
		}
		h.pending, h.hold = nil, false
	}
	h.ctx.Now += core.Millis(time.Minute)
	h.ctx.Expiry = h.ctx.Now
	expectSkipped()

	h.ctx.Now += core.Millis(grouplog.TrimMargin)
	h.ctx.Expiry = h.ctx.Now
	h.step(actor.Tick{Expiry: h.ctx.Expiry})
	if e, _ := grouplog.ReadEntry(h, order-1); !e.GetEmptied() || !slices.Equal(grouplog.MessageOf(e).GetId(), idOf(order-1)) {
		t.Errorf("the log has %v", e)
	}
	h.ctx.Expiry = 0
	expectSkipped()
}

// An entry that expires before its timer ends needs no mark. Pages apply the timer to one without a mark too.
func TestEntryThatExpiresBeforeItDisappears(t *testing.T) {
	h := newChannelHost(t)
	timers := []*storepb.GroupTimer{{Seconds: 60}}
	h.core.(*group).row.Timers = timers
	h.post("alice", 1, 1000)
	e, _ := grouplog.ReadEntry(h, 2)
	if e.GetPost() == nil || e.GetDisappears() != 0 {
		t.Fatalf("the log has %v", e)
	}
	e.Expires += core.Millis(time.Hour)
	if got := grouplog.ShownUntil(timers, e) - h.ctx.Now; got != 60_000 {
		t.Errorf("it is shown for %d ms", got)
	}
}
