package frames

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// decodeAll calls Decode until the message is used up.
func (d *Decoder) decodeAll(enc Encoding, data []byte, fn func(*clientpb.ClientFrame, *nodepb.Fault) error) (err error) {
	for m := (Message{Encoding: enc, Rest: data}); len(m.Rest) > 0 && err == nil; {
		err = d.Decode(&m, fn)
	}
	return err
}

// costly is a frame with ref 7 that fills a message, and how its refusal begins.
type costly struct {
	name      string
	message   Message
	id, fault string
}

func costlyFrames() []costly {
	fill := func(s string) string { return strings.Repeat(s, (limits.Message-128)/len(s)) }
	text := func(body string) Message { return Message{Encoding: JSON, Rest: []byte(`{` + body + `,"ref":7}`)} }
	wire := func(tag byte, body string) Message {
		frame := append(protowire.AppendString([]byte{tag}, body), frameRef<<3, 7)
		return Message{Encoding: Protobuf, Rest: protowire.AppendBytes(nil, frame)}
	}
	return []costly{
		{"objects", text(`"send":{"payloads":[` + fill(`{"user":"a","device":1},`) + `{"nope":1}],"id":"i"}`), "i", "send.payloads: is too long"},
		{"members", text(`"send":{"to":{"first":0,` + fill(`"m":0,`) + `"user":"a"}}`), "", "send.to: is too long, and first is an unknown field"},
		{"strings", text(`"watch":{"users":[` + fill(`"a",`) + `"a"]}`), "", "watch.users: is too long"},
		{"digits", text(`"ack":{"seq":` + fill("9") + `}`), "", "ack.seq: is too long"},
		{"quoted digits", text(`"ack":{"seq":"` + fill("9") + `"}`), "", "ack.seq: must be a whole number"},
		{"behind a string", text(`"send":{"id":"i","payload":"` + fill("AAAA") + `","x":1}`), "i", "send.x: unknown field"},
		{"no base64", text(`"send":{"id":"i","payload":"` + fill("AAAA") + `?"}`), "i", "send.payload: must be a string in base64"},
		{"no text", text(`"hello":{"token":"` + fill("x") + "\xff\"}"), "", "hello.token: is not valid UTF-8"},
		{"spaces", text(`"ack":{` + fill(" ") + `"x":1}`), "", "ack.x: unknown field"},
		{"wire objects", wire(0x1a, fill("\x2a\x00")+"\x0a\x01i"), "i", "send.payloads: is too long"},
		{"wire strings", wire(0x3a, fill("\x0a\x01a")), "", "watch.users: is too long"},
	}
}

// Allocations are a proxy for time here: some of these frames took hundreds of thousands.
func TestCostlyFramesAreRefusedCheaply(t *testing.T) {
	for _, c := range costlyFrames() {
		d, answers := NewDecoder(), 0
		allocations := testing.AllocsPerRun(1, func() {
			err := d.decodeAll(c.message.Encoding, c.message.Rest, func(f *clientpb.ClientFrame, broken *nodepb.Fault) error {
				if answers++; f.GetRef() != 7 || f.GetSend().GetId() != c.id || !strings.HasPrefix(broken.GetMessage(), c.fault) {
					t.Errorf("%s: ref %d, id %q, %v", c.name, f.GetRef(), f.GetSend().GetId(), broken)
				}
				return nil
			})
			if err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		})
		if allocations > 500 || answers == 0 {
			t.Errorf("%s: %.0f allocations, %d answers", c.name, allocations, answers)
		}
	}
}

func TestNoWayAroundTheCount(t *testing.T) {
	d, take := NewDecoder(), func(*clientpb.ClientFrame, *nodepb.Fault) error { return nil }
	groups := protowire.AppendString(nil, strings.Repeat("\x7b", 9000)+strings.Repeat("\x7c", 9000))
	if d.decodeAll(Protobuf, groups, take) == nil {
		t.Error("groups in groups are read")
	}
	bodies := protowire.AppendString(nil, strings.Repeat("\x12\x00\x4a\x00", 60))
	if err := d.decodeAll(Protobuf, bodies, take); err != nil || d.Tokens() < 100 {
		t.Errorf("bodies that replace each other are %d tokens: %v", d.Tokens(), err)
	}
	if prescanOf([]byte(`{"a""b""c"}`)).closed {
		t.Error("strings in a row are looked into")
	}
}

func TestLargestGoodFramesAreNotTooLong(t *testing.T) {
	for _, line := range []string{
		`{"watch":{"users":[` + strings.Repeat(`"a,[{:", `, limits.Watched-1) + `"a"]}}`,
		`{"send":{"payloads":[` + strings.Repeat(`{"user":"a","device":4000000000,"payload":"AAAA"},`, 2*limits.Devices) + `{}]}}`,
	} {
		if broken, err := UnmarshalJSON([]byte(line), new(clientpb.ClientFrame), ""); broken != nil || err != nil {
			t.Errorf("%.20s: %v, %v", line, broken, err)
		}
	}
}

func TestPlainFramesTakeOneTurn(t *testing.T) {
	m := Message{Encoding: JSON, Rest: bytes.Repeat([]byte("{\"ack\":{\"seq\":\"1\"}}\n"), limits.FrameCount)}
	if err := NewDecoder().Decode(&m, func(*clientpb.ClientFrame, *nodepb.Fault) error { return nil }); err != nil || len(m.Rest) > 0 {
		t.Errorf("%d bytes are left, %v", len(m.Rest), err)
	}
}

func BenchmarkCostlyFrames(b *testing.B) {
	for _, c := range costlyFrames() {
		b.Run(c.name, func(b *testing.B) {
			for d := NewDecoder(); b.Loop(); {
				_ = d.decodeAll(c.message.Encoding, c.message.Rest, func(*clientpb.ClientFrame, *nodepb.Fault) error { return nil })
			}
		})
	}
}
