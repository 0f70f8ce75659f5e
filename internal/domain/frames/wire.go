package frames

import (
	"fmt"
	"strconv"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Generated code decodes protobuf frames. It accepts unknown fields, strings
// decoded so far

// schema holds the fields of a message type, indexed by number.
type schema []*schemaField

type schemaField struct {
	name    string
	wire    protowire.Type
	text    bool   // a string
	packed  bool   // may also be written as one length-prefixed list
	message schema // nil unless the field is a message
}

var clientFrame = schemaOf(new(clientpb.ClientFrame).ProtoReflect().Descriptor())

// schemaOf requires that no message contains itself.
func schemaOf(md protoreflect.MessageDescriptor) schema {
	s := schema{}
	for i := range md.Fields().Len() {
		fd := md.Fields().Get(i)
		f := &schemaField{name: fd.JSONName(), wire: wireType(fd), text: fd.Kind() == protoreflect.StringKind, packed: fd.IsPacked()}
		if fd.Message() != nil {
			f.message = schemaOf(fd.Message())
		}
		for len(s) <= int(fd.Number()) {
			s = append(s, nil)
		}
		s[fd.Number()] = f
	}
	return s
}

func wireType(fd protoreflect.FieldDescriptor) protowire.Type {
	switch fd.Kind() {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.DoubleKind, protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind:
		return protowire.Fixed64Type
	case protoreflect.FloatKind, protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind:
		return protowire.Fixed32Type
	default:
		return protowire.VarintType
	}
}

// field returns nil for an unknown number.
func (s schema) field(number protowire.Number) *schemaField {
	if int(number) < len(s) {
		return s[number]
	}
	return nil
}

// count subtracts the fields of a message, nested ones included, from left, and
// returns the path of the field at which left ran out. ok is false at a group:
// proto3 has none, and one cannot be skipped without reading all that is in it.
func (s schema) count(b []byte, left *int) (path string, ok bool) {
	in := fields{rest: b}
	for !in.atGroup() && in.next() {
		f := s.field(in.number)
		*left--
		switch {
		case f == nil && *left < 0:
			return "(unknown fields)", true
		case *left < 0:
			return f.name, true
		case f != nil && f.message != nil && in.wire == protowire.BytesType:
			if inner, ok := f.message.count(in.value, left); inner != "" || !ok {
				return f.name + "." + inner, ok
			}
		}
	}
	return "", in.malformed || !in.atGroup()
}

// mismatch is a field that does not fit the schema.
type mismatch struct {
	path    string
	problem string // empty for an unknown field
}

// check returns the first field that does not fit the schema, or nil. ok is
// false if b is not a protobuf message. It adds the fields that it reads to checked.
func (s schema) check(b []byte, checked *int) (first *mismatch, ok bool) {
	in := fields{rest: b}
	for in.next() {
		*checked++
		switch f := s.field(in.number); {
		case first != nil: // read on: the rest may be malformed
		case f == nil:
			first = &mismatch{path: strconv.Itoa(int(in.number))}
		case f.packed && in.wire == protowire.BytesType:
		case in.wire != f.wire:
			first = &mismatch{f.name, fmt.Sprintf("is written with wire type %d, not %d", in.wire, f.wire)}
		case f.text && !utf8.Valid(in.value):
			first = &mismatch{f.name, "is not valid UTF-8"}
		case f.message != nil:
			if first, ok = f.message.check(in.value, checked); !ok {
				return nil, false
			}
			if first != nil {
				first.path = f.name + "." + first.path
			}
		}
	}
	return first, !in.malformed
}

// fields iterates over the fields of an encoded message.
type fields struct {
	rest      []byte
	number    protowire.Number
	wire      protowire.Type
	varint    uint64 // the value, for VarintType
	value     []byte // the value, for BytesType
	malformed bool
}

// next returns false at the end, or if the rest is malformed.
func (f *fields) next() bool {
	if len(f.rest) == 0 {
		return false
	}
	var n int
	if f.number, f.wire, n = protowire.ConsumeTag(f.rest); n >= 0 {
		switch f.rest = f.rest[n:]; f.wire {
		case protowire.VarintType:
			f.varint, n = protowire.ConsumeVarint(f.rest)
		case protowire.BytesType:
			f.value, n = protowire.ConsumeBytes(f.rest)
		default:
			n = protowire.ConsumeFieldValue(f.number, f.wire, f.rest)
		}
	}
	if f.malformed = n < 0; !f.malformed {
		f.rest = f.rest[n:]
	}
	return !f.malformed
}

func (f *fields) atGroup() bool {
	return len(f.rest) > 0 && protowire.Type(f.rest[0]&7) == protowire.StartGroupType
}

// Field numbers of ClientFrame.ref, ClientFrame.send and Send.id.
const frameRef, frameSend, sendID = 1, 3, 1

// wireStub extracts from a broken frame what the error response repeats: the
// ref, and the id of a send.
func wireStub(b []byte) *clientpb.ClientFrame {
	stub := new(clientpb.ClientFrame)
	var send []byte
	for in, n := (fields{rest: b}), 0; n < limits.FrameTokens && !in.atGroup() && in.next(); n++ {
		switch {
		case in.number == frameRef && in.wire == protowire.VarintType:
			stub.Ref = uint32(in.varint)
		case in.number == frameSend && in.wire == protowire.BytesType:
			send = in.value
		}
	}
	if send == nil {
		return stub
	}
	var id []byte
	for in := (fields{rest: send}); !in.atGroup() && in.next(); {
		if in.number == sendID && in.wire == protowire.BytesType && utf8.Valid(in.value) {
			id = in.value
		}
	}
	stub.Body = &clientpb.ClientFrame_Send{Send: &clientpb.Send{Id: string(id)}}
	return stub
}
