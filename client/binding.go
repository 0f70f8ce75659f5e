package client

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// safetyNumberField holds Draft.SafetyNumber in a stored Send, and Error.SafetyNumber in a stored Error. The number
// is no part of the protocol, so the schema lacks the field, and protobuf keeps it as an unknown one.
const safetyNumberField = 1000

func setSafetyNumber(m proto.Message, number string) {
	var field []byte
	if number != "" {
		field = protowire.AppendString(protowire.AppendTag(nil, safetyNumberField, protowire.BytesType), number)
	}
	m.ProtoReflect().SetUnknown(field)
}

func safetyNumberOf(m proto.Message) string {
	field := m.ProtoReflect().GetUnknown()
	id, kind, size := protowire.ConsumeTag(field)
	if id != safetyNumberField || kind != protowire.BytesType {
		return ""
	}
	number, _ := protowire.ConsumeString(field[size:])
	return number
}
