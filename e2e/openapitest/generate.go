package openapitest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
	"pgregory.net/rapid"
)

// Request is a request to send. It keeps the body as a Value as well as text, so that one place in
// it can be made invalid.
type Request struct {
	Call   *Call
	Method string
	Path   string // escaped
	Query  [][2]string
	Header [][2]string
	Body   *Value
	Text   string // the body as sent; Body's where Body is given
	File   string // the body of a call that takes bytes

	// Fault describes how the request was made invalid, and Field is the field that the error
	// response must name. Both are empty for a valid request.
	Fault, Field string
}

// Target is the path with the query.
func (r *Request) Target() string {
	if len(r.Query) == 0 {
		return r.Path
	}
	var parts []string
	for _, q := range r.Query {
		parts = append(parts, url.QueryEscape(q[0])+"="+url.QueryEscape(q[1]))
	}
	return r.Path + "?" + strings.Join(parts, "&")
}

// Pools holds values that the server knows. Without them, every request would refer to users that
// do not exist. The key is the name of a parameter or member; "call.name" takes precedence over
// "name".
type Pools map[string][]string

// One value in five is still drawn from the schema, unless the key starts with "!".
func (p Pools) draw(t *rapid.T, call, name string) (string, bool) {
	list, always := p["!"+name]
	if !always {
		var ok bool
		if list, ok = p[call+"."+name]; !ok {
			list = p[name]
		}
	}
	if len(list) == 0 || !always && rapid.IntRange(0, 4).Draw(t, "own "+name) == 0 {
		return "", false
	}
	return rapid.SampledFrom(list).Draw(t, name), true
}

// Sound draws a request that is valid under the spec.
func (s *Spec) Sound(t *rapid.T, c *Call, pools Pools) *Request {
	r := &Request{Call: c, Method: c.Method}
	segments := slices.Clone(c.segments)
	for _, p := range c.Parameters() {
		name, draw := p.Name, func() string { return s.text(t, c, p.Name, p.Schema.Value, pools) }
		switch p.In {
		case "path":
			text := url.PathEscape(draw())
			if dots(text) {
				text = strings.ReplaceAll(text, ".", "%2E")
			}
			segments[slices.Index(segments, "{"+name+"}")] = text
		case "query":
			if p.Required || rapid.Bool().Draw(t, "with "+name) {
				r.Query = append(r.Query, [2]string{name, draw()})
			}
		case "header":
			if p.Required || rapid.Bool().Draw(t, "with "+name) {
				r.Header = append(r.Header, [2]string{name, draw()})
			}
		}
	}
	r.Path = strings.Join(segments, "/")
	if schema := c.Body(); schema != nil {
		r.Body = s.value(t, c, "", schema, pools)
	}
	if kind := c.fileType(); kind != "" {
		r.Header, r.File = append(r.Header, [2]string{"Content-Type", kind}), rapid.StringN(1, 4, -1).Draw(t, "file")
	}
	r.identify(t)
	return r
}

// identify puts a message's id in the body, in the header, or in both. No schema can express that
// rule.
func (r *Request) identify(t *rapid.T) {
	const name = "Idempotency-Key"
	if r.Call.Name != "send" {
		return
	}
	r.Header = slices.DeleteFunc(r.Header, func(h [2]string) bool { return h[0] == name })
	id := r.Body.Get("id")
	if id == nil {
		id = String(rapid.StringMatching("[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}").Draw(t, "id"))
		if rapid.Bool().Draw(t, "id in the body") {
			r.Body.Set("id", id)
			return
		}
	} else if rapid.Bool().Draw(t, "id in the body alone") {
		return
	}
	text, _ := unquote(id.Raw)
	r.Header = append(r.Header, [2]string{name, text})
}

// text draws the text of a scalar.
func (s *Spec) text(t *rapid.T, c *Call, name string, schema *openapi3.Schema, pools Pools) string {
	v := s.value(t, c, name, schema, pools)
	if unquoted, ok := unquote(v.Raw); ok {
		return unquoted
	}
	return v.Raw
}

// value draws one that fits the schema.
func (s *Spec) value(t *rapid.T, c *Call, name string, schema *openapi3.Schema, pools Pools) *Value {
	if !schema.Type.Is("array") { // the pool of an array holds its items
		if text, ok := pools.draw(t, c.Name, name); ok {
			return scalar(text, schema)
		}
	}
	for len(schema.AllOf) > 0 && schema.Type == nil {
		schema = schema.AllOf[0].Value
	}
	switch {
	case len(schema.OneOf) > 0:
		return s.value(t, c, name, rapid.SampledFrom(schema.OneOf).Draw(t, "one of "+name).Value, pools)
	case len(schema.Enum) > 0:
		return String(fmt.Sprint(rapid.SampledFrom(schema.Enum).Draw(t, name)))
	case schema.Type.Is("object"):
		return s.object(t, c, schema, pools)
	case schema.Type.Is("array"):
		v := &Value{Kind: Array}
		for range rapid.IntRange(0, 3).Draw(t, "items of "+name) {
			v.Items = append(v.Items, s.value(t, c, name, schema.Items.Value, pools))
		}
		return v
	case schema.Type.Is("boolean"):
		return &Value{Raw: fmt.Sprint(rapid.Bool().Draw(t, name))}
	case schema.Type.Is("integer"):
		low, high := uint64(0), uint64(1<<53) // beyond it a reader of JSON may round
		if schema.Min != nil {
			low = uint64(*schema.Min)
		}
		if schema.Max != nil {
			high = min(high, uint64(*schema.Max))
		}
		return Number(rapid.Uint64Range(low, high).Draw(t, name))
	default:
		return String(s.str(t, name, schema))
	}
}

// object draws the required members and some optional ones. Members that depend on each other
// appear together.
func (s *Spec) object(t *rapid.T, c *Call, schema *openapi3.Schema, pools Pools) *Value {
	v := &Value{Kind: Object}
	var names []string
	for name := range schema.Properties {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		if v.Get(name) != nil || !slices.Contains(schema.Required, name) && !rapid.Bool().Draw(t, "with "+name) {
			continue
		}
		for _, n := range append([]string{name}, schema.DependentRequired[name]...) {
			v.Set(n, s.value(t, c, n, schema.Properties[n].Value, pools))
		}
	}
	return v
}

func unquote(raw string) (string, bool) {
	var text string
	err := json.Unmarshal([]byte(raw), &text)
	return text, err == nil
}

// scalar converts text to the schema's type: a number if the schema requires one.
func scalar(text string, schema *openapi3.Schema) *Value {
	if schema.Type.Is("integer") || schema.Type.Is("boolean") {
		return &Value{Raw: text}
	}
	return String(text)
}

// awkward strings, all of them UTF-8.
var awkward = []string{"", " ", "\x00", "\u202e", "e\u0301", "😀", "ß", "\ufeff", "\u2028", "'; --", "<b>", "%00", "null", "\r\n", `\`, `"`, "\x7f", "\U0010FFFF"}

// str draws a string that matches the schema's pattern or its length limits in bytes. It favours
// the limits themselves.
func (s *Spec) str(t *rapid.T, name string, schema *openapi3.Schema) string {
	fits := func(text string) bool { return s.Fits(schema, text) == nil }
	switch {
	case schema.ContentEncoding == "base64":
		least := int(min(schema.MinLength, 1))
		return base64.StdEncoding.EncodeToString([]byte(rapid.StringN(least, 40, 200).Draw(t, name)))
	case schema.Pattern != "":
		return rapid.StringMatching(schema.Pattern).Filter(fits).Draw(t, name)
	}
	low, high := 0, 300
	if !scan(schema.Format, "%d-to-%d-bytes", &low, &high) {
		scan(schema.Format, "max-%d-bytes", &high)
	}
	low = max(low, int(schema.MinLength))
	return rapid.OneOf(
		rapid.StringN(-1, -1, high),
		rapid.Map(rapid.SampledFrom([]int{low, high}), func(n int) string { return strings.Repeat("x", n) }),
		rapid.Map(rapid.SampledFrom(awkward), func(a string) string { return strings.Repeat("x", low) + a }),
	).Filter(fits).Draw(t, name)
}
