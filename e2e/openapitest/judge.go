package openapitest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/textproto"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3filter"
)

// Exchange is one request and its response.
type Exchange struct {
	Method string
	Target string // path and query, as sent
	Header http.Header
	Body   []byte

	Status       int
	AnswerHeader http.Header
	Answer       []byte
}

// Problem is the body of an error response.
type Problem struct {
	Status       int    `json:"status"`
	Code         string `json:"code"`
	Reason       string `json:"reason"`
	Detail       string `json:"detail"`
	Retryable    bool   `json:"retryable"`
	RetryAfterMs int    `json:"retryAfterMs"`
}

// Problem decodes the response as a Problem, and reports whether it is one.
func (x *Exchange) Problem() (p Problem, ok bool) {
	err := json.Unmarshal(x.Answer, &p)
	return p, err == nil && x.Status >= http.StatusBadRequest
}

// String shows the exchange, without tokens.
func (x *Exchange) String() string {
	return fmt.Sprintf("%s %s %s %s\n -> %d %v %s", x.Method, shorten([]byte(x.Target)), shown(x.Header), shorten(x.Body), x.Status, x.AnswerHeader, shorten(x.Answer))
}

func shown(h http.Header) http.Header {
	h = h.Clone()
	for i := range h["Authorization"] {
		h["Authorization"][i] = "(not shown)"
	}
	return h
}

func shorten(b []byte) string {
	const most = 1500
	if len(b) > most {
		return fmt.Sprintf("%q... (%d bytes)", b[:most], len(b))
	}
	return fmt.Sprintf("%q", b)
}

// CallOf returns the call that the exchange belongs to, or nil.
func (s *Spec) CallOf(x *Exchange) *Call {
	path, _, _ := strings.Cut(x.Target, "?")
	call, _, _ := s.find(x.Method, path)
	return call
}

// Judge returns every way in which the exchange violates the spec.
func (s *Spec) Judge(ctx context.Context, x *Exchange) []error {
	path, _, _ := strings.Cut(x.Target, "?")
	call, params, methods := s.find(x.Method, path)
	if preflight(x) {
		return nil
	}
	if call == nil {
		return s.judgeUnknownRoute(x, methods)
	}
	faults := judgeHeader(x, call)
	r, err := x.request(ctx)
	if err != nil {
		return append(faults, err)
	}
	in := s.input(r, call, params)
	broken := s.broken(x, in)
	if err := s.judgeAnswer(ctx, x, call, in); err != nil {
		faults = append(faults, err)
	}
	p, isProblem := x.Problem()
	switch {
	case x.Status < http.StatusMultipleChoices && broken != nil:
		faults = append(faults, fmt.Errorf("accepted, though it does not fit: %w", broken))
	case isProblem && p.Code == "invalid_argument" && broken == nil && !refusedByProse(call, p, x):
		faults = append(faults, fmt.Errorf("refused, though it fits: %s", p.Detail))
	case isProblem && p.Code == "invalid_argument" && !namesField.MatchString(p.Detail):
		faults = append(faults, fmt.Errorf("refused, but the detail names no field: %s", p.Detail))
	}
	return faults
}

// preflight reports whether the exchange is an answered CORS preflight, which is not itself a call.
func preflight(x *Exchange) bool {
	return x.Method == http.MethodOptions && x.Header.Get("Access-Control-Request-Method") != "" && x.Header.Get("Origin") != "" &&
		(x.Status == http.StatusNoContent && len(x.Answer) == 0 || x.Status == http.StatusForbidden)
}

// namesField matches the field name that must begin every rejection. Unusual names are quoted.
var namesField = regexp.MustCompile(`^([\pL_][\w-]*(\[\d+\])?(\.[\w-]+(\[\d+\])?)*(\.?"[^\n]*"(\.\.\.)?)?|"[^\n]*"(\.\.\.)?|a field's name)(:| is nested deeper)`)

// refusedByProse reports whether the rejection follows from a rule that the spec gives in prose.
func refusedByProse(c *Call, p Problem, x *Exchange) bool {
	allowed := map[string][]string{
		"send": {
			"id: does not match the Idempotency-Key",                  // "where `id` is given as well, the same"
			"]: lists the same device twice",                          // "exactly the recipient's devices"
			"payloads: a message to a group",                          // "Not for groups"
			"knownDevice: is allowed only in a message",               // "Not for groups"
			"epoch: is allowed only in a message", "epoch: a channel", // "refused for a user or a channel"
			"the nil UUID", "Idempotency-Key: is given twice", // one header, one value
			"id: must be a UUID such as 01935b3e-6f2c-7a4e-9d1b-", // in neither place
			"payload: ", "for a change", "payloads: a change", "replyTo: must be the id", "timer: only repeats", // docs/reference/content.md
		},
		"downloadMedia":  {"Range: must lie within"},
		"createUpload":   {"Content-Type: must be", "Upload-Metadata: "},
		"appendToUpload": {"Content-Type: must be"},
		// A token from an external identity provider could replace these fields.
		"login":        {"user: must not be empty", "password: must be given"},
		"renewToken":   {"user: must not be empty", "password: must be given", "refreshToken: must be the only field"},
		"register":     {`user: must not be "." or ".."`},
		"markRead":     {"order: it is beyond"},
		"ack":          {"seq: it is beyond"},
		"listMessages": {"after: it is beyond"},
		"createGroup":  {"Idempotency-Key: is given twice", "whoMaySend: must be ADMINS in a channel", "encrypted: a channel"},
		"groupHistory": {"after: it is beyond"},
		"listen":       {"Last-Event-ID: it is beyond"},
		"block":        {"user: you cannot block yourself"},
		"unblock":      {"user: you cannot block yourself"},
		"connect":      {"Upgrade: ", "Connection: ", "Sec-WebSocket-Key: ", "Sec-WebSocket-Version: "}, // RFC 6455's, which OpenAPI has no parameters for

		"serverDownloadMedia":  {"Range: must lie within"},
		"serverCreateUpload":   {"Content-Type: must be", "Upload-Metadata: "},
		"serverAppendToUpload": {"Content-Type: must be"},
		"search":               {"q: must have", "before: must be a cursor", "conversation: "},
		"searchUsers":          {"q: must have"},
		"exportAccount":        {"unknown parameter"},
		"serverExportUser":     {"unknown parameter"},

		"listConversations": {"after: must be the value of next"},
		"mute":              {"until: must be", "conversation: "}, // "g_" alone is neither a user nor a group
		"dismiss":           {"conversation: "},
		"listTimers":        {"conversation: "},
		"readHistory":       {"conversation: ", "must be a cursor", "query: give only one", "the nil UUID"},
		"clearHistory":      {"conversation: "},
		"unmute":            {"conversation: "},

		"report":            {"user: must be another user", "the nil UUID"},
		"serverListReports": {"after: must be the value of next"},

		"setPushTarget": {"must have exactly one of", "webPush.endpoint: ", "webPush.keys.p256dh: must be", "webPush.keys.auth: must"},
		"putPrekeys":    {"is required in a device's first upload", ".key: is required", "must be at most 2048 bytes"},
		"claimPrekeys":  {"users: together with devices"},

		"addContact":      {"user: you cannot be your own contact"},
		"postStatus":      {"payload: must be given", "except: cannot be combined with the field only"},
		"listStatuses":    {"after: must be the id of a status post"},
		"viewStatus":      {"id: must be the id of a status post"},
		"listStatusViews": {"id: must be the id of a status post"},
		"deleteStatus":    {"id: must be the id of a status post"},

		"serverSend":         {"id: give a UUID", "Idempotency-Key: is given twice", "the nil UUID", "]: lists the same device twice", "payloads: a message to a group"},
		"serverCreateGroup":  {"Idempotency-Key: is given twice", "whoMaySend: must be ADMINS in a channel"},
		"serverGroupHistory": {"after: it is beyond"},
	}
	allowed["serverSend"] = append(allowed["send"], "id: give a UUID, or any text")
	allowed["serverCreateGroup"], allowed["serverGroupHistory"] = allowed["createGroup"], allowed["groupHistory"]
	allowed["serverReadHistory"], allowed["serverListConversations"] = allowed["readHistory"], allowed["listConversations"]
	allowed["serverPutUser"] = []string{`id: must not be "." or ".."`}
	allowed["serverBan"] = []string{"until: must be"}
	allowed["serverReadGroupHistory"] = allowed["readHistory"]
	allowed["removeMember"] = []string{"ban: you cannot ban yourself"}
	allowed["typing"] = []string{"id: a draft needs", "the nil UUID"}
	allowed["serverTyping"], allowed["serverPutGroupKey"] = allowed["typing"], allowed["createGroup"]
	anyCall := []string{"must be true or false, and given once", "data: must be at most", "data: has a duplicate key", ": is nested deeper than", "key: must be a text in UTF-8"}
	return slices.ContainsFunc(append(anyCall, allowed[c.Name]...), func(text string) bool { return strings.Contains(p.Detail, text) })
}

// judgeUnknownRoute checks the response to a path or method that the spec does not have.
func (s *Spec) judgeUnknownRoute(x *Exchange, methods []string) []error {
	faults := judgeHeader(x, nil)
	want := http.StatusNotFound
	if len(methods) > 0 {
		want = http.StatusMethodNotAllowed
		if slices.Contains(methods, http.MethodGet) {
			methods = append(methods, http.MethodHead)
		}
		slices.Sort(methods)
		if got := x.AnswerHeader.Get("Allow"); got != strings.Join(methods, ", ") {
			faults = append(faults, fmt.Errorf("header Allow: %q, want %q", got, methods))
		}
	}
	if x.Status != want {
		faults = append(faults, fmt.Errorf("status %d for what the document does not have, want %d", x.Status, want))
	}
	if got := x.AnswerHeader.Get("Content-Type"); got != "application/problem+json" {
		faults = append(faults, fmt.Errorf("an error as %q", got))
	}
	if x.Method == http.MethodHead {
		return faults
	}
	var body any
	if err := json.Unmarshal(x.Answer, &body); err != nil {
		return append(faults, err)
	}
	if err := s.Fits(s.doc.Components.Schemas["Problem"].Value, body); err != nil {
		faults = append(faults, err)
	}
	if p, _ := x.Problem(); p.Code != "not_found" || p.Status != x.Status {
		faults = append(faults, fmt.Errorf("code %s, status %d in the body", p.Code, p.Status))
	}
	return faults
}

// request rebuilds the exchange's request for openapi3filter, without null members.
func (x *Exchange) request(ctx context.Context) (*http.Request, error) {
	body := x.Body
	if v, err := strict(body); err == nil && bytes.Contains(body, []byte("null")) {
		if body, err = json.Marshal(v); err != nil {
			return nil, err
		}
	}
	u, err := url.ParseRequestURI(x.Target)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	r, err := http.NewRequestWithContext(ctx, x.Method, "http://server", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	u.Scheme, u.Host = "http", "server"
	r.URL, r.Header = u, x.Header.Clone()
	return r, nil
}

// Broken returns how the request violates the spec, or nil.
func (s *Spec) Broken(ctx context.Context, x *Exchange) error {
	path, _, _ := strings.Cut(x.Target, "?")
	call, params, _ := s.find(x.Method, path)
	if call == nil {
		return errors.New("there is no such call")
	}
	r, err := x.request(ctx)
	if err != nil {
		return err
	}
	return s.broken(x, s.input(r, call, params))
}

func (s *Spec) broken(x *Exchange, in *openapi3filter.RequestValidationInput) error {
	if x.Method == http.MethodHead {
		in.Request.Method = http.MethodGet
	}
	if err := openapi3filter.ValidateRequest(in.Request.Context(), in); err != nil {
		return err
	}
	// Rules that a schema cannot express.
	if in.Options.ExcludeRequestBody && in.Route.Operation.RequestBody.Value.Required && len(x.Body) == 0 {
		return errors.New("body: the file is missing")
	}
	if in.Route.Operation.RequestBody != nil && len(x.Body) > 0 && !in.Options.ExcludeRequestBody {
		if _, err := strict(x.Body); err != nil {
			return fmt.Errorf("body: %w", err)
		}
		if err := mediaType(x.Header); err != nil {
			return err
		}
	}
	if destroys(in) && in.Route.Operation.RequestBody == nil && !emptyBody.Match(x.Body) {
		return errors.New("body: the call takes none")
	}
	return unknownQuery(in)
}

var (
	emptyBody       = regexp.MustCompile(`^\s*(\{\s*\}|\[\s*\]|null|"")?\s*$`)
	destructivePath = regexp.MustCompile(`/(ban|close|purge|dismiss|password|blocks/\{user\})$`)
)

// destroys reports whether a call deletes, removes or bans, and so ignores no part of its request.
func destroys(in *openapi3filter.RequestValidationInput) bool {
	method := in.Request.Method
	return method == http.MethodDelete || method != http.MethodGet && destructivePath.MatchString(in.Route.Path)
}

// unknownQuery applies the rule that a call rejects unknown parameters if it has any, or if it destroys something.
func unknownQuery(in *openapi3filter.RequestValidationInput) error {
	known := map[string]bool{}
	for _, p := range in.Route.Operation.Parameters {
		known[p.Value.Name] = p.Value.In == "query"
	}
	if !slices.Contains(slices.Collect(maps.Values(known)), true) && !destroys(in) {
		return nil
	}
	query, err := url.ParseQuery(in.Request.URL.RawQuery)
	if err != nil {
		return err
	}
	for name, values := range query {
		if !known[name] || len(values) > 1 {
			return fmt.Errorf("query: %q is not known, or given twice", name)
		}
	}
	return nil
}

func mediaType(h http.Header) error {
	values := h.Values("Content-Type")
	if len(values) != 1 {
		return fmt.Errorf("Content-Type is given %d times", len(values))
	}
	_, params, err := mime.ParseMediaType(values[0])
	if charset, ok := params["charset"]; err != nil || ok && !strings.EqualFold(charset, "utf-8") {
		return fmt.Errorf("Content-Type %q: %w", values[0], err)
	}
	return nil
}

// judgeAnswer checks the status, headers and body against the call.
func (s *Spec) judgeAnswer(ctx context.Context, x *Exchange, c *Call, in *openapi3filter.RequestValidationInput) error {
	if !slices.Contains(c.Statuses(), x.Status) {
		return fmt.Errorf("status %d is not listed for %s", x.Status, c.Name)
	}
	content := c.Op.Responses.Status(x.Status).Value.Content
	if len(content) == 0 || x.Method == http.MethodHead {
		if len(x.Answer) > 0 {
			return fmt.Errorf("status %d with a body", x.Status)
		}
		return nil
	}
	if _, streams := content[stream]; streams && x.Status == http.StatusOK {
		// A stream has no end to wait for, and the frame tests check its content.
		if got := x.AnswerHeader.Get("Content-Type"); got != stream {
			return fmt.Errorf("a stream as %q", got)
		}
		return nil
	}
	return openapi3filter.ValidateResponse(ctx, &openapi3filter.ResponseValidationInput{
		RequestValidationInput: in, Options: in.Options,
		Status: x.Status, Header: x.AnswerHeader, Body: io.NopCloser(bytes.NewReader(x.Answer)),
	})
}

const stream = "text/event-stream"

// headers that every answer may have.
var headers = []string{
	"Cache-Control", "Connection", "Content-Length", "Content-Type", "Date", "Transfer-Encoding", "X-Content-Type-Options",
	"Vary", "Access-Control-Allow-Origin", "Access-Control-Expose-Headers", "Access-Control-Allow-Credentials",
}

// statusHeaders are allowed with certain statuses, for any call.
var statusHeaders = map[string][]int{
	"Allow": {405}, "Upgrade": {101}, "Sec-Websocket-Accept": {101}, "Sec-Websocket-Protocol": {101},
}

// judgeHeader checks the rules for all responses. The call may describe further headers.
func judgeHeader(x *Exchange, call *Call) (faults []error) {
	described := map[string]bool{}
	if call != nil {
		described["Tus-Resumable"] = slices.Contains(call.Op.Tags, "uploads")
		if r := call.Op.Responses.Status(x.Status); r != nil {
			for name := range r.Value.Headers {
				described[textproto.CanonicalMIMEHeaderKey(name)] = true
			}
		}
	}
	for name := range x.AnswerHeader {
		name = textproto.CanonicalMIMEHeaderKey(name)
		if !slices.Contains(headers, name) && !slices.Contains(statusHeaders[name], x.Status) && !described[name] {
			faults = append(faults, fmt.Errorf("header %s: %q was not to be expected", name, x.AnswerHeader.Get(name)))
		}
	}
	if x.Status == http.StatusSwitchingProtocols {
		return faults
	}
	if got := x.AnswerHeader.Get("Cache-Control"); got != "no-store" && !described["Cache-Control"] {
		faults = append(faults, fmt.Errorf("Cache-Control is %q", got))
	}
	if got := x.AnswerHeader.Get("X-Content-Type-Options"); got != "nosniff" {
		faults = append(faults, fmt.Errorf("X-Content-Type-Options is %q", got))
	}
	p, isProblem := x.Problem()
	if isProblem && (p.RetryAfterMs == 0) != (x.AnswerHeader.Get("Retry-After") == "") {
		faults = append(faults, fmt.Errorf("Retry-After is %q, retryAfterMs %d", x.AnswerHeader.Get("Retry-After"), p.RetryAfterMs))
	}
	return faults
}
