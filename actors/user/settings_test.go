package user

import (
	"math"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A setting too small for one message would only show later, by refusing every message.
func TestSettingsReportEveryError(t *testing.T) {
	if err := DefaultSettings().Validate(); err != nil {
		t.Errorf("the defaults: %v", err)
	}
	err := Settings{TimeToLive: 1, MailboxEntries: limits.SenderShare - 1, MailboxBytes: limits.SenderShare*limits.Message - 1}.Validate()
	for _, want := range []string{"time to live", "entries", "bytes"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error does not mention %s: %v", want, err)
		}
	}
}

// The settings determine the mailbox size, and one sender may fill a quarter of it.
func TestMailboxOfAnotherSize(t *testing.T) {
	load := func(set Settings) *State {
		s, err := newKind(set, features()).load("bob", userRows{}, nil)
		if err != nil {
			t.Fatal(err)
		}
		s.account = &storepb.AccountRow{}
		if err := loadConv(s, "dave", userRows{}); err != nil {
			t.Fatal(err)
		}
		return s
	}
	small := Settings{TimeToLive: limits.TimeToLive, MailboxEntries: 8, MailboxBytes: limits.MailboxBytes}
	for name, c := range map[string]struct {
		set      Settings
		accepted int
	}{"small": {small, 2}, "default": {DefaultSettings(), 5}} {
		s, accepted := load(c.set), 0
		for i := range 5 {
			out := s.Step(actor.Context{Now: 1000}, &nodepb.Send{Origin: &nodepb.Origin{Conn: 9, User: "dave", Device: 1}, To: "bob", Id: messageID(string(rune('a' + i)))})
			accepted++
			for _, e := range out.Effects {
				if to, ok := e.(actor.ToConn); ok {
					if r, ok := to.Msg.(*nodepb.Refused); ok {
						accepted--
						if r.GetFault().GetReason() != "sender_share" {
							t.Errorf("%s: refused by %v", name, r.GetFault())
						}
					}
				}
			}
		}
		if accepted != c.accepted {
			t.Errorf("%s: %d of 5 sends accepted, want %d", name, accepted, c.accepted)
		}
	}
}

// The space reserved for an entry is its size, or a little more.
func TestMaxEntrySize(t *testing.T) {
	most, payload := uint64(math.MaxUint64), make([]byte, 300)
	full := &nodepb.Send{
		Origin: &nodepb.Origin{User: strings.Repeat("a", limits.UserID), Device: math.MaxUint32}, Id: payload[:16], Kind: math.MaxUint32, ReplyTo: payload[:16],
		Payloads: []*nodepb.TargetPayload{{User: "bob", Device: math.MaxUint32, Payload: payload}, {User: "bob", Device: math.MaxUint32, Payload: payload}},
	}
	for _, m := range []*nodepb.Send{full, {Origin: &nodepb.Origin{User: "a", Device: 1}, Id: payload[:16], Payload: payload}} {
		user := m.GetOrigin().GetUser()
		e := &storepb.Entry{Seq: most, Expires: most, Skip: math.MaxUint32, Body: &storepb.Entry_Message{Message: &storepb.Message{
			Id: m.GetId(), From: user, Device: m.GetOrigin().GetDevice(), Peer: user, Order: most, Time: most,
			Kind: m.GetKind(), ReplyTo: m.GetReplyTo(), Payload: m.GetPayload(), Payloads: payloadsOf(m, "bob"),
		}}}
		if got, is := maxEntrySize(m), e.SizeVT(); got < is || got > is+100 {
			t.Errorf("%d bytes are reserved, but the entry takes %d", got, is)
		}
	}
}
