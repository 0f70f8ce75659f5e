package frames

import (
	"bytes"
	"encoding/json"
	"math"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/strictjson"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Length does not tell what a frame costs to decode. Half a megabyte takes a millisecond as
// one string, but a quarter of a second as a list of small objects with a fault in the last
// (BenchmarkCostlyFrames). So a frame's tokens are counted before it is decoded.

// prescan is the result of one pass over a text that may not be valid JSON.
type prescan struct {
	tokens   int       // characters outside of strings, except white space
	closed   bool      // every string and bracket is closed
	overflow [2][]byte // names of the member and the nested member where the limit was passed
	head     []byte    // the text up to there
	send     bool      // it has a member of that name
	ref, id  []byte    // the text from their values on
}

func prescanOf(data []byte) (o prescan) {
	var names [2][]byte
	var text []byte // the last string
	depth, texts := 0, 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case ' ', '\t', '\r', '\n':
			continue
		case '"':
			end := stringEnd(data, i)
			if texts++; end == len(data) || texts > o.tokens+1 { // valid JSON has a token between any two strings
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
		if o.tokens++; o.tokens == limits.FrameTokens+1 {
			o.overflow, o.head = names, data[:i]
		}
	}
	o.closed = depth == 0
	return o
}

// stringEnd returns the index of the quote that closes the string starting at i, or len(data)
// if there is none. data need not be valid JSON.
func stringEnd(data []byte, i int) int {
	for from := i + 1; ; {
		next := bytes.IndexByte(data[i+1:], '"')
		if next < 0 {
			return len(data)
		}
		i += 1 + next
		escapes := 0
		for at := i - 1; at >= from && data[at] == '\\'; at-- {
			escapes++
		}
		if escapes%2 == 0 {
			return i
		}
	}
}

func (o *prescan) member(names [2][]byte, value []byte) {
	switch string(names[0]) {
	case "ref":
		o.ref = value
	case "send":
		if o.send = true; string(names[1]) == "id" {
			o.id = value
		}
	}
}

// refusal is the fault for an object with too many tokens.
func (o *prescan) refusal(md protoreflect.MessageDescriptor, path string) *nodepb.Fault {
	path += strictjson.Shown(string(o.overflow[0]))
	if o.overflow[1] != nil {
		path += "." + strictjson.Shown(string(o.overflow[1]))
	}
	if name := unknownName(o.head, md); name != nil {
		return invalid(path, "is too long, and %s is an unknown field", strictjson.Shown(string(name)))
	}
	return invalid(path, "is too long or nested too deeply: more than %d characters outside of strings", limits.FrameTokens)
}

// unknownName returns the first member name, at any depth, that no field has, or nil. The
// strings in text must be closed.
func unknownName(text []byte, md protoreflect.MessageDescriptor) []byte {
	var last []byte
	for i := 0; i < len(text); i++ {
		if text[i] == '"' {
			end := stringEnd(text, i)
			last, i = text[i+1:end], end
		} else if text[i] == ':' && !hasField(md, string(last)) {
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

// stub is jsonStub for a long frame. It finds only values written without escapes.
func (o *prescan) stub() *clientpb.ClientFrame {
	stub := new(clientpb.ClientFrame)
	ref, id := members{rest: o.ref}, members{rest: o.id}
	if v := ref.number(); !ref.slow && v <= math.MaxUint32 && (ref.space() == ',' || ref.space() == '}') {
		stub.Ref = uint32(v)
	}
	if o.send {
		stub.Body = &clientpb.ClientFrame_Send{Send: &clientpb.Send{Id: string(id.text())}}
	}
	return stub
}

// longString is longer than any name, id or number.
const longString = 128

// shorten returns a short text with the same faults as data, because diagnoseJSON makes a
// dozen passes. The strings in data must be closed.
func shorten(data []byte) (short []byte) {
	for i := 0; i < len(data); i++ {
		switch c := data[i]; c {
		case '"':
			end := stringEnd(data, i)
			short, i = append(short, shortenString(data[i:end+1])...), end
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

// shortenString preserves whether the string is base64, other text, invalid UTF-8 or invalid
// JSON. It also keeps the leading letters, so that a name can be recognised in an error.
func shortenString(quoted []byte) []byte {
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
		if end = "..."; bytes.HasPrefix(quoted, []byte(pythonBytes)) {
			end = "'..."
		}
	case json.Valid(quoted):
		end = "\xff"
	default:
		end = "\x00"
	}
	return []byte(`"` + string(begin) + end + `"`)
}
