package client

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// These fields are stored with a Send or an Error, and are not part of the protocol. The schema therefore omits them, and
// protobuf keeps them as unknown fields.
const (
	// safetyNumberField stores Draft.SafetyNumber or Error.SafetyNumber. Release 0.9 finds this field only if it is the
	// first unknown field.
	safetyNumberField = 1000
	lifetimeField     = 1001 // stores Draft.Lifetime
)

func addLocalField(m proto.Message, id protowire.Number, value []byte) {
	if len(value) > 0 {
		fields := protowire.AppendTag(m.ProtoReflect().GetUnknown(), id, protowire.BytesType)
		m.ProtoReflect().SetUnknown(protowire.AppendBytes(fields, value))
	}
}

func localField(fields []byte, wanted protowire.Number) []byte {
	for len(fields) > 0 {
		id, kind, size := protowire.ConsumeField(fields)
		if size < 0 {
			break
		}
		if id == wanted && kind == protowire.BytesType {
			value, _ := protowire.ConsumeBytes(fields[protowire.SizeTag(id):])
			return value
		}
		fields = fields[size:]
	}
	return nil
}

func localFields(m proto.Message) []byte { return m.ProtoReflect().GetUnknown() }

func setSafetyNumber(m proto.Message, number string) {
	addLocalField(m, safetyNumberField, []byte(number))
}

func safetyNumberOf(m proto.Message) string {
	return string(localField(localFields(m), safetyNumberField))
}

func setLifetime(s *clientpb.Send, t Timer) {
	value, _ := proto.Marshal(&clientpb.Lifetime{Seconds: t.Seconds, Time: uint64(t.Time)}) // marshalling numbers cannot fail
	addLocalField(s, lifetimeField, value)
}

func storedLifetime(fields []byte) Timer {
	value := localField(fields, lifetimeField)
	if value == nil {
		return Timer{}
	}
	var l clientpb.Lifetime
	_ = proto.Unmarshal(value, &l) // cannot fail, because setLifetime encoded the value
	return lifetimeOf(&l)
}
