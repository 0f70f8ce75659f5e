package frames

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/strictjson"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// MalformedError says that a message is not a list of frames at all. The
// connection is closed with 4100; Reason fits a close frame.
type MalformedError struct{ Reason string }

func (e *MalformedError) Error() string { return "malformed message: " + e.Reason }

// Decoder decodes client frames. It reuses structs from frame to frame, and is not safe for
// concurrent use.
type Decoder struct {
	scratch scratch
	tokens  int // see Tokens
}

// NewDecoder makes a Decoder.
func NewDecoder() *Decoder { return new(Decoder) }

// Decode calls fn for each frame of one WebSocket message. If a frame breaks the schema, fn
// gets the fault and a frame with only what the error response repeats: the ref, and the id of
// a send.
//
// The frame is valid until fn returns; fn must clone it to keep it. The strings and byte
// slices in it may be kept. The caller may reuse the message's buffer once Decode returns.
//
// The error is a *MalformedError, or the error of fn, which stops decoding. Frames before a
// malformed one have been passed to fn by then.
//
// Decode stops between two frames once it has read limits.FrameTokens expensive tokens, which
// takes a few milliseconds. The rest stays in m for another call.
func (d *Decoder) Decode(m *Message, fn func(*clientpb.ClientFrame, *nodepb.Fault) error) error {
	for d.tokens = 0; len(m.Rest) > 0 && d.tokens < limits.FrameTokens; {
		body, err := m.next()
		if body == nil {
			return err
		}
		f, broken, err := d.frame(m.Encoding, body)
		if err != nil {
			return err
		}
		if err := fn(f, broken); err != nil {
			return err
		}
	}
	return nil
}

// Tokens returns how many expensive tokens the last Decode read: those of lists, of broken
// frames, and of JSON outside the fast path. Each takes about a microsecond.
func (d *Decoder) Tokens() int { return d.tokens }

// Message is a WebSocket message that is being decoded.
type Message struct {
	Encoding Encoding
	Rest     []byte // not decoded yet
	frames   int    // decoded so far
}

var errTooMany = &MalformedError{Reason: fmt.Sprintf("more than %d frames in one message", limits.FrameCount)}

// next removes the first frame; it returns nil if there is none.
func (m *Message) next() (body []byte, err error) {
	if m.Encoding == Protobuf {
		var n int
		if body, n = protowire.ConsumeBytes(m.Rest); n < 0 { // a length as a varint, then so many bytes
			return nil, &MalformedError{Reason: "a frame's length does not fit the message"}
		}
		m.Rest = m.Rest[n:]
	} else {
		body, m.Rest, _ = bytes.Cut(bytes.TrimLeft(m.Rest, "\n \t\r"), []byte{'\n'})
		if len(body) == 0 {
			return nil, nil
		}
	}
	if m.frames++; m.frames > limits.FrameCount {
		return nil, errTooMany
	}
	return body, nil
}

func (d *Decoder) frame(enc Encoding, body []byte) (*clientpb.ClientFrame, *nodepb.Fault, error) {
	if enc == Protobuf {
		return d.protobufFrame(body)
	}
	return d.jsonFrame(body)
}

const (
	freeFields = 16  // so many fields of a protobuf frame count as no tokens
	smallFrame = 256 // a frame of so many bytes is cheap to check, whatever it holds
)

func (d *Decoder) protobufFrame(body []byte) (*clientpb.ClientFrame, *nodepb.Fault, error) {
	if left := limits.FrameTokens; len(body) > smallFrame {
		if path, ok := clientFrame.count(body, &left); !ok || path != "" {
			d.tokens += max(0, limits.FrameTokens-left-freeFields)
			if !ok {
				return nil, nil, &MalformedError{Reason: "a frame contains a protobuf group, which proto3 does not have"}
			}
			return wireStub(body), invalid(path, "is too long: more than %d fields in one frame", limits.FrameTokens), nil
		}
	}
	f, fields := d.scratch.frameFor(body), 0
	bad, ok := clientFrame.check(body, &fields)
	d.tokens += max(0, fields-freeFields)
	if ok && bad == nil && f.UnmarshalVT(body) == nil {
		d.tokens += len(f.GetWatch().GetUsers()) + len(f.GetSend().GetPayloads())
		return f, emptyFrame(f), nil
	}
	d.tokens += min(len(body), smallFrame) / 2
	switch {
	case !ok || bad == nil:
		return nil, nil, &MalformedError{Reason: "a frame is not a protobuf message"}
	case bad.problem == "":
		return wireStub(body), unknownField(bad.path), nil
	}
	return wireStub(body), invalid(bad.path, "%s", bad.problem), nil
}

// The tags of ClientFrame's most frequent fields.
const (
	refTag  = 1<<3 | byte(protowire.VarintType)
	sendTag = 3<<3 | byte(protowire.BytesType)
	ackTag  = 4<<3 | byte(protowire.BytesType)
	readTag = 5<<3 | byte(protowire.BytesType)
)

// Field numbers of Send.to and Read.conversation.
const sendTo, readConversation = 2, 1

// frameFor returns the frame to decode body into. For a send, an ack or a read it has an empty body of
// that kind, which the generated code fills instead of allocating one.
func (s *scratch) frameFor(body []byte) *clientpb.ClientFrame {
	f := &s.frame
	f.Ref, f.Body = 0, nil
	if len(body) > 0 && body[0] == refTag {
		_, n := protowire.ConsumeVarint(body[1:])
		body = body[1+max(n, 0):]
	}
	switch {
	case len(body) == 0:
	case body[0] == sendTag:
		s.send, s.sendBody.Send, f.Body = clientpb.Send{}, &s.send, &s.sendBody
		s.send.To = s.peerFor(body[1:], sendTo)
	case body[0] == ackTag:
		s.ack, s.ackBody.Ack, f.Body = clientpb.Ack{}, &s.ack, &s.ackBody
	case body[0] == readTag:
		s.read, s.readBody.Read, f.Body = clientpb.Read{}, &s.read, &s.readBody
		s.read.Conversation = s.peerFor(body[1:], readConversation)
	}
	return f
}

// peerFor returns the conversation to decode a field into, or nil if the length-prefixed message does
// not have that field in its usual place.
func (s *scratch) peerFor(prefixed []byte, field protowire.Number) *clientpb.Conversation {
	message, _ := protowire.ConsumeBytes(prefixed)
	in := fields{rest: message}
	for range field {
		if !in.atGroup() && in.next() && in.number == field {
			s.peer = clientpb.Conversation{}
			return &s.peer
		}
	}
	return nil
}

func (d *Decoder) jsonFrame(line []byte) (*clientpb.ClientFrame, *nodepb.Fault, error) {
	if f, ok := d.readJSON(line); ok {
		return f, nil, nil
	}
	line = bytes.TrimPrefix(line, []byte(plaintext.BOM))
	f, o := new(clientpb.ClientFrame), prescanOf(line)
	d.tokens += min(o.tokens, limits.FrameTokens) + len(line)/bytesPerToken
	broken, err := o.unmarshal(line, f, "")
	var syntax *strictjson.SyntaxError
	switch {
	case errors.As(err, &syntax):
		if syntax.Early {
			syntax.Cause += "; a frame must be on one line"
		}
		return nil, nil, &MalformedError{Reason: fmt.Sprintf("a frame is %v at column %d: %s", strictjson.ErrSyntax, syntax.Column, syntax.Cause)}
	case err != nil:
		return nil, nil, &MalformedError{Reason: "a frame is " + err.Error()}
	case broken == nil:
		return f, emptyFrame(f), nil
	case len(line) > limits.FrameTokens:
		return o.stub(), broken, nil
	}
	return jsonStub(line), broken, nil
}

// bytesPerToken bytes of a string take protojson as long as one token.
const bytesPerToken = 256

// UnmarshalJSON reads an object in protobuf's JSON mapping into m. The fault
// names the field that does not fit the schema, with path in front of it;
// the error is a *strictjson.SyntaxError or strictjson.ErrObject.
func UnmarshalJSON(data []byte, m proto.Message, path string) (*nodepb.Fault, error) {
	o := prescanOf(data)
	return o.unmarshal(data, m, path)
}

func (o *prescan) unmarshal(data []byte, m proto.Message, path string) (*nodepb.Fault, error) {
	switch {
	case !o.closed:
		return nil, strictjson.Syntax(data)
	case o.tokens > limits.FrameTokens && !strictjson.IsObject(data):
		return nil, strictjson.ErrObject
	case o.tokens > limits.FrameTokens:
		return o.refusal(m.ProtoReflect().Descriptor(), path), nil
	}
	unwrapped := unwrapBase64(data, m.ProtoReflect().Descriptor())
	// Deep nesting fails here too: no message contains itself, and protojson skips no unknown
	// field.
	if protojson.Unmarshal(unwrapped, m) == nil {
		return nil, nil
	}
	broken, err := diagnoseJSON(shorten(unwrapped), m.ProtoReflect().Type(), path)
	if errors.Is(err, strictjson.ErrSyntax) {
		err = strictjson.Syntax(data) // its position must be in the text that the client sent
	}
	return broken, err
}

// bodyNames lists the kinds of client frame.
var bodyNames = func() string {
	bodies := new(clientpb.ClientFrame).ProtoReflect().Descriptor().Oneofs().ByName("body").Fields()
	names := make([]string, bodies.Len())
	for i := range names {
		names[i] = bodies.Get(i).JSONName()
	}
	return strings.Join(names, ", ")
}()

// emptyFrame returns a fault if the frame has no body.
func emptyFrame(f *clientpb.ClientFrame) *nodepb.Fault {
	if f.Body == nil {
		return fault.New(fault.InvalidArgument, "", "the frame contains none of %s", bodyNames)
	}
	return nil
}
