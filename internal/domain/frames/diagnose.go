package frames

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/strictjson"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The reason why a JSON frame does not fit is worked out here, after decoding has failed.
// protojson's own error texts change from version to version.

func invalid(path, format string, args ...any) *nodepb.Fault {
	return fault.New(fault.InvalidArgument, "", "%s: %s", path, fmt.Sprintf(format, args...))
}

func unknownField(path string) *nodepb.Fault {
	return fault.New(fault.InvalidArgument, fault.ReasonUnknownField, "%s: unknown field", path)
}

func tooDeep(data []byte) bool { return strictjson.Depth(data) > limits.JSONDepth }

// diagnoseJSON finds the first field of an object that does not fit the message type. An error
// means that data is not a JSON object.
func diagnoseJSON(data []byte, mt protoreflect.MessageType, path string) (*nodepb.Fault, error) {
	members, err := strictjson.Object(data)
	var field *strictjson.FieldError
	switch {
	case errors.As(err, &field):
		return invalid(path+field.Field, "%s", field.Problem), nil
	case err != nil && !errors.Is(err, strictjson.ErrMembers): // then one of them is not known
		return nil, err
	case tooDeep(data):
		return fault.New(fault.InvalidArgument, "", "%s is nested deeper than %d", deepest(members, path), limits.JSONDepth), nil
	}
	fields := mt.Descriptor().Fields()
	oneofs := make(map[protoreflect.FullName]string)
	for _, m := range members {
		fd := fields.ByJSONName(m.Name)
		if fd == nil {
			fd = fields.ByTextName(m.Name)
		}
		if fd == nil {
			return unknownField(path + strictjson.Shown(m.Name)), nil
		}
		if one := fd.ContainingOneof(); one != nil && !one.IsSynthetic() && !strictjson.IsNull(m.Value) {
			if before, twice := oneofs[one.FullName()]; twice {
				return invalid(path+m.Name, "only one of %s and %s may be given", before, m.Name), nil
			}
			oneofs[one.FullName()] = m.Name
		}
		if f := diagnoseValue(m.Value, mt, fd, path+m.Name); f != nil {
			return f, nil
		}
	}
	return fault.New(fault.InvalidArgument, "", "%s", notFit(path)), nil
}

func notFit(path string) string {
	if path == "" {
		return "the object does not fit the schema"
	}
	return path[:len(path)-1] + ": does not fit the schema"
}

// deepest names the member that nests too deeply, where there is one.
func deepest(members []strictjson.Member, path string) string {
	for _, m := range members {
		if strictjson.Depth(m.Value) >= limits.JSONDepth {
			return path + strictjson.Shown(m.Name)
		}
	}
	return "the object"
}

// pythonBytes begins the JSON of str(b"...").
const pythonBytes = `"b'`

// diagnoseValue is nil where the value fits the field.
func diagnoseValue(value json.RawMessage, mt protoreflect.MessageType, fd protoreflect.FieldDescriptor, path string) *nodepb.Fault {
	if fits(value, mt, fd) {
		return nil
	}
	var items []json.RawMessage
	if fd.IsList() && fd.Kind() == protoreflect.StringKind && json.Unmarshal(value, &items) == nil {
		for i, item := range items {
			if _, err := strictjson.String(item); err != nil || !utf8.Valid(item) {
				return invalid(fmt.Sprintf("%s[%d]", path, i), "must be a string in valid UTF-8")
			}
		}
	}
	if fd.Message() == nil || wellKnown(fd) {
		if !utf8.Valid(value) {
			return invalid(path, "is not valid UTF-8")
		}
		if _, err := strictjson.String(value); errors.Is(err, strictjson.ErrSurrogate) {
			return invalid(path, "%v", err)
		}
		if bytes.HasPrefix(value, []byte(pythonBytes)) {
			return invalid(path, "must be %s, not Python's b'...'; use decode() instead of str()", wants(fd))
		}
		return invalid(path, "must be %s", wants(fd))
	}
	inner := mt.New().NewField(fd)
	if !fd.IsList() {
		return diagnoseMember(value, inner.Message().Type(), path)
	}
	if json.Unmarshal(value, &items) != nil {
		return invalid(path, "must be %s", wants(fd))
	}
	for i, item := range items {
		if f := diagnoseMember(item, inner.List().NewElement().Message().Type(), fmt.Sprintf("%s[%d]", path, i)); f != nil {
			return f
		}
	}
	return invalid(path, "does not fit the schema")
}

// diagnoseMember looks into an object inside an object; nil where it fits.
func diagnoseMember(value json.RawMessage, mt protoreflect.MessageType, path string) *nodepb.Fault {
	if protojson.Unmarshal(value, mt.New().Interface()) == nil {
		return nil
	}
	f, err := diagnoseJSON(value, mt, path+".")
	if err != nil {
		return invalid(path, "must be an object")
	}
	return f
}

// fits asks protojson, with a message that holds only this field.
func fits(value json.RawMessage, mt protoreflect.MessageType, fd protoreflect.FieldDescriptor) bool {
	alone := make([]byte, 0, len(value)+len(fd.JSONName())+5)
	alone = append(alone, '{', '"')
	alone = append(alone, fd.JSONName()...)
	alone = append(alone, '"', ':')
	alone = append(append(alone, value...), '}')
	return protojson.Unmarshal(alone, mt.New().Interface()) == nil
}

func wellKnown(fd protoreflect.FieldDescriptor) bool {
	return fd.Message().FullName().Parent() == "google.protobuf"
}

// wants describes the JSON that a field expects.
func wants(fd protoreflect.FieldDescriptor) string {
	if fd.IsList() {
		return "a list"
	}
	switch fd.Kind() {
	case protoreflect.BoolKind:
		return "true or false"
	case protoreflect.StringKind:
		return "a string"
	case protoreflect.BytesKind:
		return "a string in base64"
	case protoreflect.EnumKind:
		return "one of " + names(fd.Enum())
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		return "a whole number of 32 bits"
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return "a whole number of 64 bits, as a string"
	case protoreflect.MessageKind:
		switch fd.Message().FullName() {
		case "google.protobuf.Duration":
			return `a duration in seconds, such as "3600s" for an hour`
		case "google.protobuf.Timestamp":
			return `a time such as "2026-01-02T15:04:05Z"`
		}
		return "an object"
	default:
		return "of another type"
	}
}

// names lists an enum's values, except the zero value that means unset.
func names(e protoreflect.EnumDescriptor) (list string) {
	for i := range e.Values().Len() {
		v := e.Values().Get(i)
		if v.Number() == 0 {
			continue
		}
		if list != "" {
			list += ", "
		}
		list += string(v.Name())
	}
	return list
}

// jsonStub is wireStub for JSON.
func jsonStub(line []byte) *clientpb.ClientFrame {
	stub := new(clientpb.ClientFrame)
	members, err := strictjson.Object(line)
	if err != nil {
		var lenient struct{ Ref uint32 } // duplicates and the like do not hide the ref
		if json.Unmarshal(line, &lenient) == nil {
			stub.Ref = lenient.Ref
		}
		return stub
	}
	for _, m := range members {
		switch m.Name {
		case "ref":
			var ref clientpb.ClientFrame
			if protojson.Unmarshal(append(append([]byte(`{"ref":`), m.Value...), '}'), &ref) == nil {
				stub.Ref = ref.GetRef()
			}
		case "send":
			var send struct{ ID string }
			_ = json.Unmarshal(m.Value, &send) // best effort: in most broken sends another field is at fault
			stub.Body = &clientpb.ClientFrame_Send{Send: &clientpb.Send{Id: send.ID}}
		}
	}
	return stub
}
