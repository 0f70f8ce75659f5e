package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// perDeviceCipher gives each message a payload for one device, or its refusal.
type perDeviceCipher struct {
	Cipher
	refusal *clientpb.Error
	sends   []*clientpb.Send
}

func (*perDeviceCipher) Bind(string, uint32)           {}
func (*perDeviceCipher) SetForbidden(bool)             {}
func (*perDeviceCipher) Mismatch(*clientpb.Send)       {}
func (*perDeviceCipher) Settle(*clientpb.Send, Result) {}
func (*perDeviceCipher) Peek(int) Event                { return nil }

func (c *perDeviceCipher) Flush() (f Flushed) {
	f.Sends, c.sends = c.sends, nil
	return f
}

func (c *perDeviceCipher) Seal(s *clientpb.Send, _ time.Time) (*clientpb.Send, *clientpb.Error) {
	if c.refusal != nil {
		return nil, c.refusal
	}
	return &clientpb.Send{Id: s.GetId(), To: s.GetTo(), Payloads: []*clientpb.DevicePayload{{User: "bob", Device: 1}}}, nil
}

// burst is a client that encrypts, with messages for Bob whose ids count from 0.
type burst struct {
	*player
	cipher *perDeviceCipher
	open   []*clientpb.Send // transmitted, and not answered
	hungUp bool
}

func newBurst(t *testing.T, messages int) *burst {
	b := &burst{cipher: &perDeviceCipher{}}
	b.player = &player{t: t, now: epoch, records: map[string][]byte{}, cfg: Config{User: "alice", QueueLimit: 500, AckDelay: 1, Backoff: 1, MaxBackoff: 1, Cipher: b.cipher}}
	b.command([]string{"linked"})
	b.command([]string{"open"})
	for i := range messages {
		b.command([]string{"queue", fmt.Sprint(i), "bob"})
	}
	return b
}

func (b *burst) welcome(keepsOrder bool) {
	b.command([]string{"dialled"})
	b.hear(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Welcome{Welcome: &clientpb.Welcome{User: "alice", Device: 1, KeepsOrder: keepsOrder}}})
}

func (b *burst) hear(frames ...*clientpb.ServerFrame) {
	for _, effect := range b.m.Step(b.now, b.roll, Frames{Conn: b.conn, Frames: frames}) {
		switch e := effect.(type) {
		case SendFrame:
			if s := e.Frame.GetSend(); s != nil {
				b.open = append(b.open, s)
			}
		case Hangup:
			b.hungUp = true
		}
	}
}

// roundTrip answers all open sends, and returns their ids. With a reason it refuses the first, as a server that keeps the order does.
func (b *burst) roundTrip(reason string) (ids []string) {
	var frames []*clientpb.ServerFrame
	for _, s := range b.open {
		f := &clientpb.ServerFrame{Body: &clientpb.ServerFrame_Sent{Sent: &clientpb.Sent{Id: s.GetId()}}}
		if reason != "" {
			f.Body = &clientpb.ServerFrame_Error{Error: &clientpb.Error{Id: s.GetId(), Reason: reason, Retryable: new(s.GetKeepOrder())}}
			reason = "out_of_order"
		}
		ids, frames = append(ids, s.GetId()), append(frames, f)
	}
	b.open = nil
	b.hear(frames...)
	return ids
}

func (b *burst) expectRoundTrips(reason string, want ...int) {
	b.t.Helper()
	for i, n := range want {
		if ids := b.roundTrip(reason); len(ids) != n {
			b.t.Fatalf("round trip %d has %v, want %d messages", i+1, ids, n)
		}
	}
}

// Olm keeps 40 skipped keys, so a long queue must not leave all at once.
func TestEncryptedMessagesShareRoundTrips(t *testing.T) {
	b := newBurst(t, 50)
	b.welcome(true)
	b.expectRoundTrips("", 1, pipelined, 50-1-pipelined, 0)
}

// A server of 0.8, or a cluster that is not finalized, refuses keep_order and lets messages pass a devices_mismatch.
func TestEncryptedMessagesGoAloneUnlessTheServerKeepsOrder(t *testing.T) {
	b := newBurst(t, 3)
	b.welcome(false)
	for range 3 {
		if slices.ContainsFunc(b.open, (*clientpb.Send).GetKeepOrder) {
			t.Fatal("a send has keep_order")
		}
		b.expectRoundTrips("", 1)
	}
}

// Each attempt uses up message keys, and a recipient skips only so many.
func TestRefusedBurstIsRepeatedFromOneMessage(t *testing.T) {
	b := newBurst(t, 10)
	b.welcome(true)
	b.expectRoundTrips("", 1)
	b.expectRoundTrips("devices_mismatch", 9, 1, 1)
	if ids := b.roundTrip(""); !slices.Equal(ids, []string{"1"}) {
		t.Fatalf("after the refusals, %v left", ids)
	}
	b.expectRoundTrips("", 8, 0)
}

// The server waits for a message that was refused with keep_order, so only a new connection can give that message up.
func TestGivingUpABurstCostsTheConnectionOnlyWithKeepOrder(t *testing.T) {
	for accepted := range 2 {
		b := newBurst(t, 5)
		b.welcome(true)
		b.expectRoundTrips("", slices.Repeat([]int{1}, accepted)...)
		b.cipher.refusal = &clientpb.Error{Reason: "no_readable_device"}
		b.roundTrip("devices_mismatch")
		if unsent := len(b.m.Unsent()); unsent > 0 || b.hungUp != (accepted > 0) {
			t.Errorf("after %d accepted messages: %d unsent, hung up %v", accepted, unsent, b.hungUp)
		}
	}
}

// A recipient takes a repeated message for a replay if an earlier one had a higher number. So the cipher's
// own message, which gets a new number, must pass none that an earlier run may have numbered.
func TestOwnMessagePassesNoneThatMayHaveLeft(t *testing.T) {
	b := newBurst(t, pipelined+2)
	b.command([]string{"open"})
	b.cipher.sends = []*clientpb.Send{OwnMessage("key", user("bob"))}
	b.welcome(true)
	b.expectRoundTrips("", 1)
	if ids := b.roundTrip(""); len(ids) != pipelined || ids[pipelined-1] != "key" {
		t.Fatalf("after a restart, %v left", ids)
	}
}
