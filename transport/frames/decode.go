package frames

import (
	"bytes"
	"fmt"
	"hash/maphash"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/internal/strictjson"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// MalformedError says that a message is not a list of frames at all. The
// connection is closed with 4100; Reason fits a close frame.
type MalformedError struct{ Reason string }

func (e *MalformedError) Error() string { return "malformed message: " + e.Reason }

// Decoder reads what clients send. It is for one goroutine: the structs of a
// frame are used again for the next one.
type Decoder struct {
	scratch scratch
	known   known
	parts   int // see Parts
}

// NewDecoder makes a Decoder.
func NewDecoder() *Decoder { return &Decoder{known: known{seed: maphash.MakeSeed()}} }

// Decode reads the frames of one WebSocket message and hands each to fn as it
// goes. Where a frame breaks the schema, fn gets the fault, and a frame that
// holds what the answer needs as far as it could be read: ref, and in a send
// its id.
//
// A frame is lent to fn until it returns: who wants it for longer clones it.
// The strings and the bytes in it may be kept as they are; the message's may be used
// again once Decode returns.
//
// The error is a *MalformedError, or what fn returned, which ends the
// decoding. Frames before a malformed one have been handed over by then.
//
// It may stop before the end, between two frames, when it has read limits.FrameParts
// parts that are dear: some milliseconds. What is left is in m, for another call.
func (d *Decoder) Decode(m *Message, fn func(*clientpb.ClientFrame, *nodepb.Fault) error) error {
	for d.parts = 0; len(m.Rest) > 0 && d.parts < limits.FrameParts; {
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

// Parts is how many dear parts the last Decode read: those of lists, of frames that are
// broken, and of JSON that is not plain. Each takes about a microsecond.
func (d *Decoder) Parts() int { return d.parts }

// Message is a WebSocket message that is being decoded.
type Message struct {
	Encoding Encoding
	Rest     []byte // that is not decoded yet
	frames   int    // that are
}

var errTooMany = &MalformedError{Reason: fmt.Sprintf("more than %d frames in one message", limits.FrameCount)}

// next takes a frame off; nil where there is none.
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

// A frame of so many bytes, or so many fields, is not worth counting.
const plainWire, plainFields = 256, 16

func (d *Decoder) protobufFrame(body []byte) (*clientpb.ClientFrame, *nodepb.Fault, error) {
	if left := limits.FrameParts; len(body) > plainWire {
		path, ok := crowdedWire(body, d.scratch.frame.ProtoReflect().Descriptor(), &left)
		d.parts += max(0, limits.FrameParts-left-plainFields)
		if !ok {
			return nil, nil, &MalformedError{Reason: "a frame holds a group, which proto3 does not have"}
		}
		if path != "" {
			return wireStub(body), invalid(path, "is too long: more than %d fields in one frame", limits.FrameParts), nil
		}
	}
	f, fits := d.readFrame(body)
	d.parts += len(f.GetWatch().GetUsers()) + len(f.GetSend().GetPayloads())
	if !fits {
		d.parts += min(len(body), plainWire) / 2
		broken, ok := diagnoseWire(body, f.ProtoReflect().Descriptor(), "")
		switch {
		case !ok:
			return nil, nil, &MalformedError{Reason: "a frame is not a protobuf message"}
		case broken == nil:
			broken = fault.New(fault.InvalidArgument, "", "the frame does not fit the schema")
		}
		return wireStub(body), broken, nil
	}
	return f, emptyFrame(f), nil
}

func (d *Decoder) jsonFrame(line []byte) (*clientpb.ClientFrame, *nodepb.Fault, error) {
	if f, ok := d.readJSON(line); ok {
		return f, nil, nil
	}
	f, o := new(clientpb.ClientFrame), outlineOf(line)
	d.parts += min(o.parts, limits.FrameParts) + len(line)/bytesOfPart
	broken, err := o.unmarshal(line, f, "")
	switch {
	case err != nil:
		return nil, nil, &MalformedError{Reason: "a frame is " + err.Error()}
	case broken == nil:
		return f, emptyFrame(f), nil
	case len(line) > limits.FrameParts:
		return o.stub(), broken, nil
	}
	return jsonStub(line), broken, nil
}

// bytesOfPart of a string take the library as long as a part does.
const bytesOfPart = 256

// UnmarshalJSON reads an object in protobuf's JSON mapping into m. The fault
// names the field that does not fit the schema, with path in front of it;
// the error is strictjson.ErrSyntax or strictjson.ErrObject.
func UnmarshalJSON(data []byte, m proto.Message, path string) (*nodepb.Fault, error) {
	o := outlineOf(data)
	return o.unmarshal(data, m, path)
}

func (o *outline) unmarshal(data []byte, m proto.Message, path string) (*nodepb.Fault, error) {
	switch {
	case !o.closed:
		return nil, strictjson.ErrSyntax
	case o.parts > limits.FrameParts && !strictjson.IsObject(data):
		return nil, strictjson.ErrObject
	case o.parts > limits.FrameParts:
		return o.refusal(m.ProtoReflect().Descriptor(), path), nil
	// What is nested too deeply fails here as well: no message of ours holds
	// itself, and the library skips nothing unknown.
	case protojson.Unmarshal(data, m) == nil:
		return nil, nil
	}
	return diagnoseJSON(abridge(data), m.ProtoReflect().Type(), path)
}

// emptyFrame is the fault of a frame that says nothing.
func emptyFrame(f *clientpb.ClientFrame) *nodepb.Fault {
	if f.Body == nil {
		return fault.New(fault.InvalidArgument, "", "the frame holds none of hello, send, ack, read, typing, watch, signalTo, ping")
	}
	return nil
}

// known are the ids that came last, so that one that comes with every message
// is not made anew each time, and nobody who keeps it keeps a message with it.
type known struct {
	seed maphash.Seed
	last [limits.Names]string
}

func (n *known) of(id []byte) string {
	if len(id) == 0 || len(id) > limits.UserID {
		return string(id)
	}
	at := &n.last[maphash.Bytes(n.seed, id)%limits.Names]
	if *at != string(id) {
		*at = string(id)
	}
	return *at
}
