package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/strictjson"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Body reads the whole JSON body and passes it to read, or nil if there is none. A long
// body first waits for a decode slot.
func (c *Call) Body(read func(data []byte) *nodepb.Fault) *nodepb.Fault {
	return c.withText(func(data []byte) *nodepb.Fault {
		if data == nil {
			return read(nil)
		}
		if f := c.contentType(); f != nil {
			return f
		}
		return read(data)
	})
}

// withText is Body for any content type.
func (c *Call) withText(read func(data []byte) *nodepb.Fault) (f *nodepb.Fault) {
	length := c.R.ContentLength
	if c.R.Header.Get("Content-Encoding") != "" {
		length = -1
	}
	c.server.withDecodeSlot(length, func() {
		var data []byte
		if data, f = c.text(); f == nil {
			f = read(data)
		}
	})
	return f
}

// text returns the body, decompressed and in UTF-8.
func (c *Call) text() ([]byte, *nodepb.Fault) {
	data, f := c.bytes()
	if f != nil || data == nil {
		return nil, f
	}
	data, err := plaintext.Body(data, c.R.Header.Get("Content-Encoding"), c.server.cfg.BodyMax(c.R))
	switch {
	case errors.Is(err, plaintext.ErrLong):
		return nil, c.tooLong()
	case err != nil:
		return nil, Invalid("body", err.Error())
	}
	return data, nil
}

func (c *Call) tooLong() *nodepb.Fault {
	return fault.New(fault.PayloadTooLarge, "", "body: has more than %d bytes", c.server.cfg.BodyMax(c.R))
}

func (c *Call) bytes() ([]byte, *nodepb.Fault) {
	most := int64(c.server.cfg.BodyMax(c.R))
	if c.R.ContentLength > most {
		return nil, c.tooLong()
	}
	if b, ok := c.R.Body.(interface{ Whole() []byte }); ok { // package conns has read it
		if data := b.Whole(); len(data) > 0 {
			return data, nil
		}
	}
	data := bytes.NewBuffer(make([]byte, 0, max(0, c.R.ContentLength)+bytes.MinRead))
	_, err := data.ReadFrom(http.MaxBytesReader(c.W, c.R.Body, most))
	var long *http.MaxBytesError
	switch {
	case errors.As(err, &long):
		return nil, c.tooLong()
	case err != nil:
		return nil, Invalid("body", "could not be read to its end")
	case data.Len() == 0:
		return nil, nil
	}
	return data.Bytes(), nil
}

// contentType is checked only if the request has an Origin, since a browser posts form
// content types across origins without a preflight. Other clients, such as curl -d, may
// label JSON as they like.
func (c *Call) contentType() *nodepb.Fault {
	if len(c.R.Header.Values("Origin")) == 0 {
		return nil
	}
	values := c.R.Header.Values("Content-Type")
	if len(values) != 1 {
		return Invalid("Content-Type", "must be application/json")
	}
	media, params, err := mime.ParseMediaType(values[0])
	if err != nil || media != "application/json" {
		return Invalid("Content-Type", "must be application/json")
	}
	if set, ok := params["charset"]; ok && !strings.EqualFold(set, "utf-8") && !strings.EqualFold(set, "utf8") {
		return Invalid("Content-Type", "must have no charset but utf-8")
	}
	return nil
}

// Fields names what an object may hold and where to put it: *string, **string
// (nil where left out), *[]string (likewise), *[]byte, *bool, *uint32, *uint64, *json.RawMessage, an Array, Data, or Fields for an object within.
type Fields map[string]any

// Array reads each item of a JSON array, which may have at most so many.
type Array struct {
	Most int
	Read func(item json.RawMessage, path string) *nodepb.Fault
}

// Read reads the body into the fields; a missing body is an empty object.
func (c *Call) Read(into Fields) *nodepb.Fault {
	return c.Body(func(data []byte) *nodepb.Fault {
		if data == nil {
			return nil
		}
		return into.parse(data, "")
	})
}

// longBody is the length above which decoding needs a slot. Go lets a goroutine compute
// for 10 ms, so if every processor decodes, the event loop waits. The slots leave it one
// processor.
const longBody = 16 << 10

// withDecodeSlot runs do, within a decode slot if the length is large or unknown
// (negative). Do never waits for the network, because the body has arrived before the
// request is served.
func (s *Server) withDecodeSlot(length int64, do func()) {
	if length > longBody || length < 0 {
		s.decoding <- struct{}{}
		defer func() { <-s.decoding }()
	}
	do()
}

func (into Fields) parse(data []byte, path string) *nodepb.Fault {
	if strictjson.Depth(data) > limits.JSONDepth {
		return Invalid(whole(path), fmt.Sprintf("is nested deeper than %d", limits.JSONDepth))
	}
	members, err := strictjson.Object(data)
	if err != nil && !errors.Is(err, strictjson.ErrMembers) { // then one of them is not known
		return ObjectFault(err, path)
	}
	var seen []string
	for _, m := range members {
		name, known := into.find(m.Name)
		switch {
		case !known && name != "":
			return fault.New(fault.InvalidArgument, fault.ReasonUnknownField, "%s%s: unknown field; did you mean %s?", path, strictjson.Shown(m.Name), name)
		case !known:
			return fault.New(fault.InvalidArgument, fault.ReasonUnknownField, "%s%s: unknown field", path, strictjson.Shown(m.Name))
		case slices.Contains(seen, name):
			return Invalid(path+name, "is given twice")
		}
		seen = append(seen, name)
		if strictjson.IsNull(m.Value) { // left out, as protobuf's JSON mapping has it
			continue
		}
		if f := ReadValue(m.Value, into[name], path+m.Name); f != nil {
			return f
		}
	}
	return nil
}

// ObjectFault converts an error of strictjson.Object.
func ObjectFault(err error, path string) *nodepb.Fault {
	var field *strictjson.FieldError
	switch {
	case errors.As(err, &field):
		return Invalid(path+field.Field, field.Problem)
	case errors.Is(err, strictjson.ErrObject):
		return Invalid(whole(path), "must be a JSON object")
	}
	return Invalid(whole(path), "is "+err.Error())
}

// find returns the field that a member names, in camelCase or in snake_case as protobuf's JSON
// mapping allows. For any other spelling of a field it returns that field and false.
func (into Fields) find(member string) (name string, known bool) {
	if _, known := into[member]; known {
		return member, true
	}
	letters := strings.NewReplacer("_", "", "-", "").Replace(member)
	for name := range into {
		if strings.EqualFold(name, letters) {
			return name, member == strings.ToLower(capital.ReplaceAllString(name, "_$0"))
		}
	}
	return "", false
}

var capital = regexp.MustCompile(`[A-Z]`)

func whole(path string) string {
	if path == "" {
		return "body"
	}
	return path[:len(path)-1]
}

// ReadValue reads one value. The wrappers give the rules of protobuf's JSON mapping:
// numbers of 64 bits as strings or numbers, no lone surrogates.
func ReadValue(value json.RawMessage, to any, path string) *nodepb.Fault {
	if inner, ok := to.(Fields); ok { // which names the field that is wrong in it
		return inner.parse(value, path+".")
	}
	_, array := to.(Array)
	if _, list := to.(*[]string); !list && !array && !utf8.Valid(value) { // a list names the item that is wrong
		return Invalid(path, "is not valid UTF-8")
	}
	switch to := to.(type) {
	case *string, **string:
		text, err := strictjson.String(value)
		if err != nil {
			return Invalid(path, err.Error())
		}
		if one, ok := to.(*string); ok {
			*one = text
		} else if optional, ok := to.(**string); ok {
			*optional = &text
		}
	case *[]string:
		var items []json.RawMessage
		if json.Unmarshal(value, &items) != nil {
			return Invalid(path, "must be an array of strings")
		}
		*to = make([]string, 0, len(items))
		for i, item := range items {
			var s string
			if f := ReadValue(item, &s, fmt.Sprintf("%s[%d]", path, i)); f != nil {
				return f
			}
			*to = append(*to, s)
		}
	case Array:
		var items []json.RawMessage
		if json.Unmarshal(value, &items) != nil {
			return Invalid(path, "must be an array")
		}
		if len(items) > to.Most {
			return Invalid(path, fmt.Sprintf("has %d items, and may have at most %d", len(items), to.Most))
		}
		for i, item := range items {
			if f := to.Read(item, fmt.Sprintf("%s[%d]", path, i)); f != nil {
				return f
			}
		}
	case *json.RawMessage:
		*to = value
	case Data:
		return to.read(value, path)
	case *[]byte:
		var v wrapperspb.BytesValue
		if protojson.Unmarshal(withoutLineBreaks(value), &v) != nil {
			return Invalid(path, "must be base64")
		}
		*to = v.GetValue()
	case *bool, **bool:
		if json.Unmarshal(value, to) != nil {
			return Invalid(path, "must be true or false")
		}
	case *uint32:
		var v wrapperspb.UInt32Value
		if protojson.Unmarshal(value, &v) != nil {
			return Invalid(path, "must be a whole number of 32 bits")
		}
		*to = v.GetValue()
	case *uint64:
		var v wrapperspb.UInt64Value
		if protojson.Unmarshal(value, &v) != nil {
			return Invalid(path, "must be a whole number of 64 bits, as a string")
		}
		*to = v.GetValue()
	}
	return nil
}

// withoutLineBreaks joins the lines of a JSON string. The base64 encoders of Android, Ruby and
// coreutils break lines by default.
func withoutLineBreaks(value []byte) []byte {
	return bytes.ReplaceAll(bytes.ReplaceAll(value, []byte(`\n`), nil), []byte(`\r`), nil)
}

// AtMost limits the length of a field in bytes.
func AtMost(field, value string, n int) *nodepb.Fault {
	if len(value) > n {
		return Invalid(field, fmt.Sprintf("must be at most %d bytes", n))
	}
	return nil
}

// Enum returns the value that an optional field names, or nil if the field is left out.
func Enum[E interface {
	~int32
	protoreflect.Enum
}](field string, name *string) (*E, *nodepb.Fault) {
	if name == nil {
		return nil, nil
	}
	values := E(0).Descriptor().Values()
	names := make([]string, values.Len())
	for i := range names {
		if names[i] = string(values.Get(i).Name()); names[i] == *name {
			value := E(values.Get(i).Number())
			return &value, nil
		}
	}
	return nil, Invalid(field, "must be one of "+strings.Join(names, ", "))
}

// DistinctUsers validates a field with user ids, and drops repeats.
func DistinctUsers(field string, ids []string, most int) ([]string, *nodepb.Fault) {
	if len(ids) > most {
		return nil, Invalid(field, fmt.Sprintf("has %d ids, and may have at most %d", len(ids), most))
	}
	users, seen := []string{}, map[string]bool{}
	for i, id := range ids {
		if err := ident.CheckUser(id); err != nil {
			return nil, Invalid(fmt.Sprintf("%s[%d]", field, i), err.Error())
		}
		if !seen[id] {
			users, seen[id] = append(users, id), true
		}
	}
	return users, nil
}

// ReadOneOf reads a body that must have exactly one of the fields, and returns that field's name.
// The fields named in options do not count.
func (c *Call) ReadOneOf(names string, into Fields, options ...string) (given string, f *nodepb.Fault) {
	var members []strictjson.Member
	if f := c.Body(func(data []byte) *nodepb.Fault {
		if data == nil {
			return nil
		}
		members, _ = strictjson.Object(data) // parse reports the same error
		return into.parse(data, "")
	}); f != nil {
		return "", f
	}
	members = slices.DeleteFunc(members, func(m strictjson.Member) bool { return strictjson.IsNull(m.Value) || slices.Contains(options, m.Name) })
	if len(members) != 1 {
		return "", Invalid("body", "must have exactly one of "+names)
	}
	given, _ = into.find(members[0].Name)
	return given, nil
}
