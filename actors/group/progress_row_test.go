package group

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The progress row is encoded member by member, and must have the bytes that every release reads.
func TestProgressRowIsOneMessage(t *testing.T) {
	whole := &storepb.GroupProgress{Members: []*storepb.Watermark{{Peer: "alice", Delivered: 1 << 40, Read: 7}, {Peer: "bob"}}}
	var got []byte
	for _, w := range whole.GetMembers() {
		got = appendProgress(got, w.GetPeer(), w)
	}
	if want, err := proto.Marshal(whole); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the row is %x, want %x (%v)", got, want, err)
	}
}
