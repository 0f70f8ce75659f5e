// Package change reads the payloads that change a message or a chat: edits, deletions, reactions and
// timers, as docs/reference/content.md defines them.
//
// Readers ignore what they cannot read, so a malformed change would get "sent" and do nothing, or a part of
// what was meant. [Check] finds those. Errors name fields, and never quote a value.
package change

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/rookery-im/rookery/internal/strictjson"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
)

// The limits of the SDKs' readers.
const (
	maxDepth   = 32
	emojiBytes = 64
)

// forms has an example of each change, by its name.
var forms = map[string]string{
	"edit":     `{"edit":{"text":"new text"}}`,
	"delete":   `{"delete":{}}`,
	"reaction": `{"reaction":{"emoji":"+1"}}`,
	"timer":    `{"timer":{"seconds":3600}}`,
}

// opensLikeChange matches a change in single quotes, in a list, after a byte order mark, or encoded twice.
var opensLikeChange = regexp.MustCompile(`(?i)^[\s\x{FEFF}"'\[]{0,8}\{\W{0,16}(edit|delete|reaction|timer)\W{0,4}[:=]`)

// Read returns the change in a payload, or nil.
func Read(payload []byte) *contentpb.Content {
	c := &contentpb.Content{}
	if (protojson.UnmarshalOptions{DiscardUnknown: true, RecursionLimit: maxDepth}).Unmarshal(payload, c) != nil {
		return nil
	}
	switch c.GetBody().(type) {
	case *contentpb.Content_Edit, *contentpb.Content_Delete, *contentpb.Content_Reaction, *contentpb.Content_Timer:
		return c
	}
	return nil
}

// Check is Read, with an error for a payload that is meant as a change and would not be applied whole.
// An application's own payload gives neither a change nor an error.
func Check(payload []byte) (*contentpb.Content, error) {
	var top object
	if json.Unmarshal(payload, &top) != nil {
		return nil, checkMalformed(payload)
	}

	name := top.meantChange()
	if name == "" {
		return nil, nil
	}
	if err := checkFields(name, top); err != nil {
		return nil, err
	}

	c := Read(payload)
	switch custom := c.GetEdit().GetCustom(); {
	case c == nil:
		return nil, fmt.Errorf("%s: has a duplicate key, text that is not Unicode, a number out of range, or more than %d levels of nesting", name, maxDepth-4)
	case !bytes.Contains(payload, []byte(`"`+name+`"`)): // actors look for these bytes before they decode
		return nil, fmt.Errorf("%s: write this name without escapes", name)
	case custom.GetData() != nil && custom.GetType() == "":
		return nil, errors.New("edit.custom.type: must be given, because custom replaces the whole message")
	case len(c.GetReaction().GetEmoji()) > emojiBytes:
		return nil, fmt.Errorf("reaction.emoji: may have at most %d bytes", emojiBytes)
	}
	return c, nil
}

// checkMalformed takes a payload that is no JSON object, and refuses it if it opens like a change.
func checkMalformed(payload []byte) error {
	opening := payload[:min(len(payload), 128)]
	opening = bytes.ReplaceAll(bytes.TrimPrefix(opening, []byte("\xFF\xFE")), []byte{0}, nil) // it may be UTF-16
	found := opensLikeChange.FindSubmatch(opening)
	if found == nil {
		return nil
	}

	rule := "must be one JSON object in UTF-8, without a byte order mark, such as " + forms[strings.ToLower(string(found[1]))]
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(payload, new(object))); ok {
		return fmt.Errorf("has a syntax error at byte %d; it %s", syntax.Offset, rule)
	}
	return errors.New(rule)
}

type object map[string]json.RawMessage

// given returns the names whose values are not null, sorted. Many encoders write null for an absent field.
func (o object) given() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(o)), func(name string) bool { return strictjson.IsNull(o[name]) })
}

// meantChange returns the name of the change that a payload is meant as, in its sender's spelling, or "".
// An application may use such a name for a plain value beside its own fields, as in {"game":7,"timer":30}.
func (o object) meantChange() string {
	names := slices.DeleteFunc(o.given(), func(name string) bool { return name == "forwarded" })
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(o))
	}
	for _, name := range names {
		if forms[name] != "" && strictjson.IsObject(o[name]) {
			return name
		}
	}

	isOwnField := func(name string) bool { return forms[strings.ToLower(name)] == "" }
	if len(names) == 0 || slices.ContainsFunc(names, isOwnField) {
		return ""
	}
	return names[0]
}
