package frames

import (
	"bytes"
	"encoding/json"
	"math"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/strictjson"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// What a frame costs to read is not told by its length. Half a megabyte is a millisecond
// as one string, and was a quarter of a second as a list of small objects with a fault in the
// last (BenchmarkCostlyFrames). So its parts are counted before anything is made of them.

// outline is what one look at any text shows, taking it for JSON.
type outline struct {
	parts   int       // characters outside of strings, but for white space
	closed  bool      // every string and bracket is
	crowded [2][]byte // names of the member, and of that in it, where the parts became too many
	head    []byte    // the text up to there
	send    bool      // it has a member of that name
	ref, id []byte    // the text from their values on
}

func outlineOf(data []byte) (o outline) {
	var names [2][]byte
	var text []byte // the last string
	depth, texts := 0, 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case ' ', '\t', '\r', '\n':
			continue
		case '"':
			end := strictjson.StringEnd(data, i)
			if texts++; end == len(data) || texts > o.parts+1 { // something stands between any two
				return o
			}
			text, i = data[i+1:end], end
			continue
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case ':':
			if depth == 1 || depth == 2 {
				names[1] = nil
				names[depth-1] = text
				o.member(names, data[i+1:])
			}
		}
		if o.parts++; o.parts == limits.FrameParts+1 {
			o.crowded, o.head = names, data[:i]
		}
	}
	o.closed = depth == 0
	return o
}

func (o *outline) member(names [2][]byte, value []byte) {
	switch string(names[0]) {
	case "ref":
		o.ref = value
	case "send":
		if o.send = true; string(names[1]) == "id" {
			o.id = value
		}
	}
}

// refusal of an object of too many parts.
func (o *outline) refusal(md protoreflect.MessageDescriptor, path string) *nodepb.Fault {
	path += strictjson.Shown(string(o.crowded[0]))
	if o.crowded[1] != nil {
		path += "." + strictjson.Shown(string(o.crowded[1]))
	}
	if name := strangeName(o.head, md); name != nil {
		return invalid(path, "is too long, and %s is an unknown field", strictjson.Shown(string(name)))
	}
	return invalid(path, "is too long or nested too deeply: more than %d characters outside of strings", limits.FrameParts)
}

// strangeName is the first name of a member that no field has, at whatever depth; nil where
// there is none. The text's strings are closed.
func strangeName(text []byte, md protoreflect.MessageDescriptor) []byte {
	var last []byte
	for i := 0; i < len(text); i++ {
		if text[i] == '"' {
			end := strictjson.StringEnd(text, i)
			last, i = text[i+1:end], end
		} else if text[i] == ':' && !hasField(md, view(last)) {
			return last
		}
	}
	return nil
}

func hasField(md protoreflect.MessageDescriptor, name string) bool {
	for i := range md.Fields().Len() {
		if fd := md.Fields().Get(i); fd.JSONName() == name || fd.TextName() == name || fd.Message() != nil && hasField(fd.Message(), name) {
			return true
		}
	}
	return false
}

// stub is what the answer needs, as far as it is written plainly.
func (o *outline) stub() *clientpb.ClientFrame {
	stub := new(clientpb.ClientFrame)
	ref, id := members{rest: o.ref}, members{rest: o.id}
	if v := ref.number(); !ref.odd && v <= math.MaxUint32 && (ref.space() == ',' || ref.space() == '}') {
		stub.Ref = uint32(v)
	}
	if o.send {
		stub.Body = &clientpb.ClientFrame_Send{Send: &clientpb.Send{Id: string(id.text())}}
	}
	return stub
}

// longString is longer than any name, id or number.
const longString = 128

// abridge JSON whose strings are closed to a short text with the same faults: to find
// those takes a dozen looks at it.
func abridge(data []byte) (short []byte) {
	for i := 0; i < len(data); i++ {
		switch c := data[i]; c {
		case '"':
			end := strictjson.StringEnd(data, i)
			short, i = append(short, abridgeString(data[i:end+1])...), end
		case ' ', '\t', '\r', '\n':
			if n := len(short); n == 0 || short[n-1] != ' ' {
				short = append(short, ' ')
			}
		default:
			short = append(short, c)
		}
	}
	return short
}

// abridgeString keeps whether it is base64, other text, no text or no JSON; and the letters
// that it begins with, by which it is known again if it is a name.
func abridgeString(quoted []byte) []byte {
	if len(quoted) <= longString {
		return quoted
	}
	begin := quoted[1:longString]
	begin = begin[:len(begin)-len(bytes.TrimLeft(begin, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"))]
	var end string
	switch {
	case protojson.Unmarshal(quoted, new(wrapperspb.BytesValue)) == nil:
		end = strings.Repeat("A", 4-len(begin)%4)
	case protojson.Unmarshal(quoted, new(wrapperspb.StringValue)) == nil:
		end = "..."
	case json.Valid(quoted):
		end = "\xff"
	default:
		end = "\x00"
	}
	return []byte(`"` + string(begin) + end + `"`)
}

// crowdedWire takes the fields of a protobuf message, and of those in it, from so many as are
// left, and names the one for which none was. It is false at a group, which proto3 does not
// have, and which cannot be passed over without reading all that is nested in it.
func crowdedWire(b []byte, md protoreflect.MessageDescriptor, left *int) (path string, ok bool) {
	in := fields{rest: b}
	for !in.atGroup() && in.next() {
		fd := md.Fields().ByNumber(protoreflect.FieldNumber(in.tag >> 3)) //nolint:gosec // next has checked it
		*left--
		switch {
		case fd == nil && *left < 0:
			return "(unknown fields)", true
		case *left < 0:
			return fd.JSONName(), true
		case fd != nil && fd.Message() != nil && in.tag&7 == prefixed:
			if inner, ok := crowdedWire(in.value, fd.Message(), left); inner != "" || !ok {
				return fd.JSONName() + "." + inner, ok
			}
		}
	}
	return "", in.verdict == broken || !in.atGroup()
}

func (f *fields) atGroup() bool {
	return len(f.rest) > 0 && protowire.Type(f.rest[0]&7) == protowire.StartGroupType
}
