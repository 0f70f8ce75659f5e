package session

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// messageSizes records the size of each WebSocket message.
type messageSizes struct {
	*scene
	sizes []int
}

func (m *messageSizes) Send(conn uint64, data []byte) {
	m.sizes = append(m.sizes, len(data))
	m.scene.Send(conn, data)
}

// A microcontroller closes the connection at a large message, and would get it again at each reconnect.
func TestBacklogComesInSmallMessages(t *testing.T) {
	const waiting = 300
	s := newScene(t, nil)
	messages := &messageSizes{scene: s}
	s.g.conns = messages
	s.open()
	s.write(`{"hello":{"token":"good"}}`)
	s.reply(&nodepb.Attached{Session: 5, LastSeq: waiting})

	page := &nodepb.Page{Session: 5, End: true}
	for seq := range uint64(waiting) {
		m := &storepb.Message{Id: make([]byte, 16), From: "bob", Peer: "bob", Order: seq + 1, Payload: make([]byte, 100)}
		page.Entries = append(page.Entries, &storepb.Entry{Seq: seq + 1, Body: &storepb.Entry_Message{Message: m}})
	}
	s.reply(page)

	if got := strings.Count(strings.Join(s.trace, "\n"), `< {"deliver"`); got != waiting || len(messages.sizes) > waiting/10 {
		t.Errorf("%d entries came in %d messages", got, len(messages.sizes))
	}
	for _, size := range messages.sizes {
		if size > limits.JoinedBytes {
			t.Errorf("a message has %d bytes", size)
		}
	}
}
