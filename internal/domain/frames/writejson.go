package frames

import (
	"encoding/base64"
	"slices"
	"strconv"

	"github.com/rookery-im/rookery/internal/domain/ident"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This is the fast path for writing sent, deliver and receipt as JSON. Measured: it writes the
// three in 1 µs of CPU and protojson in 27 µs, more than a whole message takes.
//
// It follows protobuf's JSON mapping: zero values are left out, 64-bit numbers are strings,
// bytes are base64. A string that needs escaping, which no id does, is left to protojson.

// object writes the members of JSON objects.
type object struct {
	dst  []byte
	next bool // a member came before
}

func (o *object) name(name string) {
	if o.next {
		o.dst = append(o.dst, ',')
	}
	o.next = true
	o.dst = append(append(append(o.dst, '"'), name...), '"', ':')
}

// open begins an object as a member; close ends it.
func (o *object) open(name string) {
	o.name(name)
	o.dst = append(o.dst, '{')
	o.next = false
}

func (o *object) close() {
	o.dst = append(o.dst, '}')
	o.next = true
}

// begin starts a frame and opens its body.
func begin(dst []byte, ref uint32, body string) object {
	o := object{dst: append(separate(dst), '{')}
	o.uint32("ref", ref)
	o.open(body)
	return o
}

func (o *object) end() []byte { return append(o.dst, '}', '}') }

func (o *object) uint32(name string, v uint32) {
	if v != 0 {
		o.name(name)
		o.dst = strconv.AppendUint(o.dst, uint64(v), 10)
	}
}

func (o *object) uint64(name string, v uint64) {
	if v != 0 {
		o.name(name)
		o.dst = append(strconv.AppendUint(append(o.dst, '"'), v, 10), '"')
	}
}

// text writes a string that needs no escaping.
func (o *object) text(name, s string) {
	if s != "" {
		o.name(name)
		o.dst = append(append(append(o.dst, '"'), s...), '"')
	}
}

// texts writes a list of strings that need no escaping.
func (o *object) texts(name string, list []string) {
	if len(list) == 0 {
		return
	}
	o.name(name)
	o.dst = append(o.dst, '[')
	for _, s := range list {
		o.dst = append(append(append(o.dst, '"'), s...), '"', ',')
	}
	o.dst[len(o.dst)-1] = ']'
}

func (o *object) id(name string, id []byte) {
	if len(id) == ident.MessageIDLen {
		o.name(name)
		o.dst = append(ident.AppendMessageID(append(o.dst, '"'), id), '"')
	}
}

func (o *object) bytes(name string, b []byte) {
	if len(b) > 0 {
		o.name(name)
		o.dst = append(base64.StdEncoding.AppendEncode(append(o.dst, '"'), b), '"')
	}
}

func (o *object) from(user string, device uint32) {
	o.open("from")
	o.text("user", user)
	o.uint32("device", device)
	o.close()
}

// peer writes the conversation with a user or a group. A oneof is written even when it is empty.
func (o *object) peer(peer string) {
	o.open("conversation")
	if IsGroup(peer) {
		o.name("group")
	} else {
		o.name("user")
	}
	o.dst = append(append(append(o.dst, '"'), peer...), '"')
	o.close()
}

// plain reports whether s needs no escaping in JSON.
func plain(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

func appendSentJSON(dst []byte, ref uint32, id []byte, peer string, m *nodepb.Sent) ([]byte, bool) {
	if !plain(peer) {
		return dst, false
	}
	o := begin(dst, ref, "sent")
	o.id("id", id)
	o.peer(peer)
	o.uint64("order", m.GetOrder())
	o.uint64("time", m.GetTime())
	if m.GetDuplicate() {
		o.name("duplicate")
		o.dst = append(o.dst, "true"...)
	}
	return o.end(), true
}

func appendDeliverJSON(dst []byte, e *storepb.Entry, device uint32) ([]byte, bool) {
	m := e.GetMessage()
	kind, known := clientpb.Kind_name[int32(m.GetKind())]
	if !known || !plain(m.GetFrom()) || !plain(m.GetPeer()) || !plain(m.GetRemovedBy()) ||
		slices.ContainsFunc(m.GetMentions(), func(user string) bool { return !plain(user) }) {
		return dst, false
	}
	o := begin(dst, 0, "deliver")
	o.uint64("seq", e.GetSeq())
	o.id("id", m.GetId())
	o.from(m.GetFrom(), m.GetDevice())
	o.peer(m.GetPeer())
	o.uint64("order", m.GetOrder())
	o.uint64("time", m.GetTime())
	if m.GetKind() != 0 {
		o.text("kind", kind)
	}
	o.id("replyTo", m.GetReplyTo())
	o.bytes("payload", PayloadFor(m, device))
	o.texts("mentions", m.GetMentions())
	o.text("removedBy", m.GetRemovedBy())
	o.uint64("expires", endOfTTL(e))
	o.uint32("firstDevice", firstDevice(m))
	if timer := m.GetLifetime(); timer != nil {
		o.open("lifetime")
		o.uint32("seconds", timer.GetSeconds())
		o.uint64("time", timer.GetTime())
		o.close()
	}
	return o.end(), true
}

func appendReceiptJSON(dst []byte, seq uint64, r *storepb.Receipt) ([]byte, bool) {
	if !plain(r.GetPeer()) || !plain(r.GetBy()) {
		return dst, false
	}
	o := begin(dst, 0, "receipt")
	o.uint64("seq", seq)
	o.peer(r.GetPeer())
	o.text("by", r.GetBy())
	o.uint64("deliveredUpTo", r.GetDelivered())
	o.uint64("readUpTo", r.GetRead())
	for i, g := range r.GetUndelivered() {
		if i == 0 {
			o.name("undelivered")
			o.dst = append(o.dst, '[')
		} else {
			o.dst = append(o.dst, ',')
		}
		o.dst = append(o.dst, '{')
		o.next = false
		o.uint64("first", g.GetFirst())
		o.uint64("last", g.GetLast())
		o.close()
	}
	if len(r.GetUndelivered()) > 0 {
		o.dst = append(o.dst, ']')
	}
	return o.end(), true
}
