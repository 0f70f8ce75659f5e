//go:build linux

package harness

import (
	"bufio"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/google/uuid"
)

// Event is one server-sent event.
type Event struct {
	Name, ID, Data string
	Retry          string
}

// ReadEvents calls fn for each complete event of a stream. A truncated last event is dropped.
func ReadEvents(r io.Reader, fn func(Event) error) error {
	lines := bufio.NewReaderSize(r, 64<<10)
	var e Event
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			return err
		}
		line = strings.TrimSuffix(line, "\n")
		name, value, _ := strings.Cut(line, ":")
		value = strings.TrimPrefix(value, " ")
		switch {
		case line == "":
			if e != (Event{}) {
				if err := fn(e); err != nil {
					return err
				}
			}
			e = Event{}
		case name == "": // a comment
		case name == "event":
			e.Name = value
		case name == "id":
			e.ID = value
		case name == "retry":
			e.Retry = value
		case name == "data" && e.Data == "":
			e.Data = value
		default:
			return fmt.Errorf("unexpected line %q", line)
		}
	}
}

// Frame returns the event's frame, and checks that the event's name and id match it.
func (e Event) Frame() (Frame, error) {
	list, err := ParseFrames(e.Data)
	if err != nil || len(list) != 1 {
		return Frame{}, fmt.Errorf("event %+v: %d frames, %w", e, len(list), err)
	}
	var named map[string]json.RawMessage
	if err := json.Unmarshal([]byte(e.Data), &named); err != nil {
		return Frame{}, err
	}
	if _, ok := named[e.Name]; !ok {
		return Frame{}, fmt.Errorf("event %q carries %s", e.Name, e.Data)
	}
	if seq := list[0].Seq(); seq > 0 && e.ID != fmt.Sprint(seq) {
		return Frame{}, fmt.Errorf("event with id %q carries %s", e.ID, e.Data)
	}
	return list[0], nil
}

// Closing is the data of the close event, which ends a stream.
type Closing struct {
	Code   int    `json:"code"`
	Reason string `json:"reason"`
}

// Closing decodes a close event.
func (e Event) Closing() (c Closing, err error) {
	return c, json.Unmarshal([]byte(e.Data), &c)
}

// REST is a client of the REST API of one device.
type REST struct {
	Base, Token string
	HTTP        *http.Client
}

// NewREST returns a client of the node at an address.
func NewREST(address, token string) *REST {
	return &REST{Base: "http://" + address, Token: token, HTTP: &http.Client{Transport: &http.Transport{}}}
}

// Request makes a request with the device's token. Headers are "Name: value".
func (c *REST) Request(ctx context.Context, method, path, body string, headers ...string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, c.Base+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Authorization", "Bearer "+c.Token)
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header[http.CanonicalHeaderKey(name)] = strings.Split(value, "\n")
	}
	return c.HTTP.Do(r)
}

// Call decodes the response into out, unless out is nil. An error response is returned as a
// problem.
func (c *REST) Call(ctx context.Context, method, path, body string, out any) error {
	response, err := c.Request(ctx, method, path, body)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode >= 400 {
		p := Problem{Status: response.StatusCode}
		if err := json.Unmarshal(data, &p); err != nil {
			return fmt.Errorf("%s: %q: %w", response.Status, data, err)
		}
		return p
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(data, out)
}

// Problem is an error of the REST API.
type Problem struct {
	Status    int
	Code      string `json:"code"`
	Reason    string `json:"reason"`
	Detail    string `json:"detail"`
	Retryable bool   `json:"retryable"`
}

func (p Problem) Error() string {
	return fmt.Sprintf("%d %s %s: %s", p.Status, p.Code, p.Reason, p.Detail)
}

// ProblemCode returns the code of a problem, or "" for any other error.
func ProblemCode(err error) string {
	var p Problem
	if errors.As(err, &p) {
		return p.Code
	}
	return ""
}

// MessagePage is an answer to GET /v1/messages.
type MessagePage struct {
	Messages []json.RawMessage `json:"messages"`
	Next     uint64            `json:"next,string"`
	End      bool              `json:"end"`
}

// Frames parses the page's messages.
func (p MessagePage) Frames() ([]Frame, error) {
	var list []Frame
	for _, m := range p.Messages {
		f, err := ParseFrames(string(m))
		if err != nil {
			return nil, err
		}
		list = append(list, f...)
	}
	return list, nil
}

// Poll is one long poll.
func (c *REST) Poll(ctx context.Context, after uint64, wait string) (MessagePage, error) {
	var p MessagePage
	err := c.Call(ctx, "GET", fmt.Sprintf("/v1/messages?after=%d&wait=%s", after, wait), "", &p)
	return p, err
}

// Ack acknowledges the mailbox up to seq.
func (c *REST) Ack(ctx context.Context, seq uint64) error {
	return c.Call(ctx, "POST", "/v1/messages/ack", fmt.Sprintf(`{"seq":"%d"}`, seq), nil)
}

// Events opens a stream and calls fn for each event until it ends. If after is not empty, it is
// sent as Last-Event-ID.
func (c *REST) Events(ctx context.Context, after string, fn func(Event) error) error {
	var headers []string
	if after != "" {
		headers = append(headers, "Last-Event-ID: "+after)
	}
	response, err := c.Request(ctx, "GET", "/v1/events", "", headers...)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		p := Problem{Status: response.StatusCode}
		if err := json.NewDecoder(response.Body).Decode(&p); err != nil {
			return fmt.Errorf("%s: %w", response.Status, err)
		}
		return p
	}
	if got := response.Header.Get("Content-Type"); got != "text/event-stream" {
		return fmt.Errorf("a stream of type %q", got)
	}
	return ReadEvents(response.Body, fn)
}

// REST makes a request with a token, and returns the status and the decoded response.
func (s *Server) REST(call, token, body string) (int, map[string]any) {
	s.T.Helper()
	method, path, _ := strings.Cut(call, " ")
	r, err := http.NewRequestWithContext(s.T.Context(), method, s.URL(path), strings.NewReader(body))
	if err != nil {
		s.T.Fatal(err)
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		s.T.Fatal(err)
	}
	defer answer.Body.Close()
	var out map[string]any
	if answer.StatusCode != http.StatusNoContent {
		if err := json.NewDecoder(answer.Body).Decode(&out); err != nil {
			s.T.Fatalf("%s: %v", call, err)
		}
	}
	return answer.StatusCode, out
}

// JSON encodes a value on one line.
func JSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// NewID returns a new message id.
func NewID() string { return uuid.Must(uuid.NewV7()).String() }

// Client returns the REST client of one device. Its connections end with the test.
func (s *Server) Client(token string) *REST {
	c := NewREST(s.Address, token)
	s.T.Cleanup(c.HTTP.CloseIdleConnections)
	return c
}

// Send sends a message, which must be accepted.
func (c *REST) Send(t *testing.T, to, text string) SentFrame {
	t.Helper()
	var sent SentFrame
	body := fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":%q}`, NewID(), to, base64.StdEncoding.EncodeToString([]byte(text)))
	if err := c.Call(t.Context(), "POST", "/v1/messages", body, &sent); err != nil {
		t.Fatal(err)
	}
	return sent
}
