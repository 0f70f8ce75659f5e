package frames

import (
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

const someID = "0190a1b2-0000-7000-8000-000000000001"

// Files and mentions are bounded, and each counts once.
func TestSendWithFilesAndMentions(t *testing.T) {
	file, bob := []string{ident.NewMediaID(make([]byte, 32))}, []string{"bob"}
	for _, c := range []struct {
		send    *clientpb.Send
		kept    int
		refusal string
	}{
		{&clientpb.Send{Kind: clientpb.Kind_CUSTOM, Media: file, Mentions: []string{"bob", "eve", "bob"}}, 3, ""},
		{&clientpb.Send{Media: bob}, 0, "media[0]"},
		{&clientpb.Send{Mentions: []string{"bob", ""}}, 0, "mentions[1]"},
		{&clientpb.Send{Media: slices.Repeat(file, limits.SendMedia+1)}, 0, "at most"},
		{&clientpb.Send{Mentions: slices.Repeat(bob, limits.Mentions+1)}, 0, "at most"},
	} {
		c.send.Id, c.send.To = someID, With("bob")
		m, f := NewSend(c.send, "")
		if len(m.GetMedia())+len(m.GetMentions()) != c.kept || (f == nil) != (c.refusal == "") || !strings.Contains(f.GetMessage(), c.refusal) {
			t.Errorf("%v: got %v, %v", c.send, m, f)
		}
	}
}

// A draft is bounded, needs an id, and also shows as typing.
func TestDraft(t *testing.T) {
	if m, f := NewTyping(&clientpb.Typing{Id: someID, Draft: "He"}, ""); !m.GetOn() || m.GetDraft() != "He" || m.GetId() == nil {
		t.Errorf("got %v, %v", m, f)
	}
	for i, m := range []*clientpb.Typing{{Draft: "a"}, {Id: "1"}, {Id: someID, Draft: strings.Repeat("a", limits.Draft+1)}} {
		if _, f := NewTyping(m, ""); f == nil {
			t.Errorf("case %d was accepted", i)
		}
	}
}
