package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

var toBob = &clientpb.Conversation{Peer: &clientpb.Conversation_User{User: "bob"}}

func newWriter(t *testing.T) *player {
	p := &player{t: t, now: epoch, records: map[string][]byte{}, cfg: Config{QueueLimit: 10, Backoff: time.Second, MaxBackoff: time.Second}}
	for _, command := range []string{"linked", "open", "dialled", "welcome"} {
		p.command([]string{command})
	}
	return p
}

// writes checks the drafts and sends that an input causes.
func (p *player) writes(in Input, want ...string) {
	p.t.Helper()
	var got []string
	for _, e := range p.m.Step(p.now, 0, in) {
		f, _ := e.(SendFrame)
		if s := f.Frame.GetSend(); s != nil {
			got = append(got, fmt.Sprint(s.GetId(), s.GetMentions(), s.GetMedia()))
		} else if t := f.Frame.GetTyping(); t != nil {
			got = append(got, "typing "+t.GetDraft())
		}
	}
	if !slices.Equal(got, want) {
		p.t.Fatalf("got %q, want %q", got, want)
	}
}

func (p *player) heard(f *clientpb.ServerFrame) Input {
	return Frames{Conn: p.conn, Frames: []*clientpb.ServerFrame{f}}
}

// A bot may report every token. A draft after its message would stay on the screen beside it.
func TestDraftsArePacedAndEndWithTheirMessage(t *testing.T) {
	p := newWriter(t)
	draft := func(text string) Input { return Typing{Conversation: toBob, On: true, ID: "1", Draft: text} }
	p.writes(draft("a"), "typing a")
	p.writes(draft("ab"))
	p.writes(draft("abc"))
	if p.now = p.m.Next(); p.now.Sub(epoch) != time.Second/10 {
		t.Fatalf("the next draft is due after %v", p.now.Sub(epoch))
	}
	p.writes(Tick{}, "typing abc")
	p.writes(draft("abcd"))
	p.writes(Queue{Send: &clientpb.Send{Id: "1", To: toBob}}, "1[] []")
	p.now = p.now.Add(time.Second)
	p.writes(Tick{})
	p.writes(draft("late"))

	p.writes(p.heard(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Deliver{Deliver: &clientpb.Deliver{Seq: 1, Id: "2", Conversation: toBob}}}))
	before := len(p.m.inbox.items)
	for _, id := range []string{"2", "3"} {
		p.writes(p.heard(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Typing{Typing: &clientpb.TypingNotice{Id: id, Conversation: toBob}}}))
	}
	if n := len(p.m.inbox.items) - before; n != 1 {
		t.Errorf("%d drafts reach the application, want only that of the next message", n)
	}
}

// The server cannot read the id of an encrypted message's file, which would then expire before the message.
func TestAServerWithoutHistoryGetsMedia(t *testing.T) {
	p := newWriter(t)
	p.writes(Queue{Send: &clientpb.Send{Id: "1", To: toBob, Mentions: []string{"bob"}, Media: []string{"m"}}}, "1[bob] [m]")
	p.writes(Queue{Send: &clientpb.Send{Id: "2", To: toBob}}, "2[] []")
}

// A file would expire before its message if a restart lost its id.
func TestTheOutboxKeepsMediaAndMentions(t *testing.T) {
	p := newWriter(t)
	for _, e := range p.m.Step(p.now, 0, Queue{Send: &clientpb.Send{Id: "1", To: toBob, Mentions: []string{"bob"}, Media: []string{"m"}}}) {
		w, _ := e.(Write)
		for _, r := range w.Records {
			p.records[r.Key] = r.Value
		}
	}
	p.command([]string{"open"})
	p.command([]string{"dialled"})
	p.writes(p.heard(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Welcome{Welcome: &clientpb.Welcome{User: "alice", Device: 1}}}), "1[bob] [m]")
}
