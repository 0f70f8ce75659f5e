package frames

import (
	"bytes"
	"math"
	"slices"
	"testing"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A message that is wrongly taken for a lone ping would lose its other frames, or its error.
func TestLonePingAgreesWithDecode(t *testing.T) {
	d := NewDecoder()
	agrees := func(enc Encoding, message []byte) {
		ref, ok := d.LonePing(enc, message)
		if !ok {
			return
		}
		var isThatPing []bool
		err := d.Decode(&Message{Encoding: enc, Rest: message}, func(f *clientpb.ClientFrame, broken *nodepb.Fault) error {
			isThatPing = append(isThatPing, broken == nil && f.GetPing() != nil && f.GetRef() == ref)
			return nil
		})
		if err != nil || !slices.Equal(isThatPing, []bool{true}) {
			t.Fatalf("%q is no lone ping with ref %d: %v, %v", message, ref, isThatPing, err)
		}
	}

	for _, enc := range []Encoding{JSON, Protobuf} {
		for _, ref := range []uint32{0, 1, 128, math.MaxUint32} {
			ping, _ := AppendMessage(nil, enc, &clientpb.ClientFrame{Ref: ref, Body: &clientpb.ClientFrame_Ping{Ping: &clientpb.Ping{}}})
			if got, ok := d.LonePing(enc, ping); !ok || got != ref {
				t.Errorf("%q: ref %d, %v", ping, got, ok)
			}
			withAck, _ := AppendMessage(bytes.Clone(ping), enc, &clientpb.ClientFrame{Body: &clientpb.ClientFrame_Ack{Ack: &clientpb.Ack{Seq: 1}}})
			agrees(enc, withAck)
			for at := range ping {
				agrees(enc, ping[:at])
				for b := range 256 {
					agrees(enc, slices.Concat(ping[:at], []byte{byte(b)}, ping[at:]))
					agrees(enc, slices.Concat(ping[:at], []byte{byte(b)}, ping[at+1:]))
				}
			}
			writtenAgrees(t, enc, nil, AppendPong(nil, enc, ref), &clientpb.ServerFrame{Ref: ref, Body: &clientpb.ServerFrame_Pong{Pong: &clientpb.Pong{}}})
		}
	}
}
