package bridge

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/version"
	"github.com/rookery-im/rookery/sdk/schema"
)

// The library promises all that the Go SDK does, so a new method or event needs its line in the schema.
func TestSchemaCoversTheSDK(t *testing.T) {
	covered := []string{"Attach", "Close", "Export", "Next", "Receive", "StartSend"} // under other names
	for name := range bind().methods {
		covered = append(covered, goMethod(name))
	}
	for m := range reflect.TypeFor[*client.Client]().Methods() {
		if !slices.Contains(covered, m.Name) {
			t.Errorf("the schema has no call for Client.%s", m.Name)
		}
	}
	s, err := schema.Load()
	if err != nil {
		t.Fatal(err)
	}
	events, _ := s.Unions.Get("Event")
	var known, declared []string
	for _, v := range events.Variants {
		known = append(known, reflect.TypeOf(variants[v.Name]).Elem().Name())
	}
	files, _ := filepath.Glob("../../client/*.go")
	for _, file := range files {
		text, _ := os.ReadFile(file)
		for _, match := range regexp.MustCompile(`(?i)func \(\*(\w+)\) (?:is)?event\(\)`).FindAllSubmatch(text, -1) {
			declared = append(declared, string(match[1]))
		}
	}
	slices.Sort(known)
	if slices.Sort(declared); !slices.Equal(known, declared) {
		t.Errorf("the schema has the events %v, and the SDK %v", known, declared)
	}
	for _, c := range codes {
		if _, ok := s.Errors.Get(string(c.code)); !ok {
			t.Errorf("the schema lacks the code %s", string(c.code))
		}
	}
}

var badRequests = map[string]string{
	``:                                    "the JSON is empty",
	`{"call":`:                            "malformed",
	`{"call":"status"} {}`:                "text after its end",
	strings.Repeat("[", 20000):            "max depth",
	"{\"call\":\"caf\xe9\"}":              "not UTF-8",
	`null`:                                "must be a JSON object",
	`{}`:                                  "call: is missing",
	`{"call":"Close"}`:                    "not a known call",
	`{"call":"status","id":-1}`:           "id: must be a whole number",
	`{"call":"status"}`:                   "call connect before status",
	`{"call":"descriptor","id":1}`:        "takes no id",
	`{"call":"ack","args":{"number":0}}`:  "not the number of the event",
	`{"call":"send","args":{"to":"bob"}}`: "send: content: is missing",
	`{"call":"send","args":{"to":"bob","text":"hi"}}`:                        `text\" is not a known field`,
	`{"call":"send","args":{"to":"bob","content":{"type":"poem"}}}`:          "content: type: must be one of text, media",
	`{"call":"send","args":{"to":"bob","content":"hi","push":"loud"}}`:       "push: must be one of none, normal, urgent",
	`{"call":"send","args":{"to":"bob","content":"hi","ttl":9223372036855}}`: "ttl: must be a whole number from 0 to 9223372036854",
	`{"call":"watch","args":{"users":["bob",null]}}`:                         "users: item 1: must be a string",
	`{"call":"unlink","args":{"device":4294967297}}`:                         "from 0 to 4294967295",
	`{"call":"signal","args":{"to":"bob","payload":"?"}}`:                    "must be base64",
}

// A mistake in a request names its place.
func TestBadRequests(t *testing.T) {
	l := New()
	expect := func(got []byte, want string) {
		t.Helper()
		if !strings.Contains(string(got), want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	expect(l.Open([]byte(`{"url":"http://127.0.0.1:1","password":5}`)), "password: must be a string")
	expect(l.Open([]byte(`{"url":"ftp://127.0.0.1"}`)), `{"result":1}`)
	expect(l.Call(1, []byte(`{"call":"connect"}`)), `"invalid_argument"`)
	for request, want := range badRequests {
		expect(l.Call(1, []byte(request)), want)
	}
	expect(l.Call(1, make([]byte, RequestBytes+1)), `"payload_too_large"`)
	expect(l.Next(2, 0), "2 is not from rookery_open")
	for id := range maxCalls {
		expect(l.Call(1, fmt.Appendf(nil, `{"call":"connect","id":%d}`, id+1)), `{"result":null}`)
	}
	expect(l.Call(1, []byte(`{"call":"connect"}`)), `"queue_full"`)
	expect(l.Close(1), `{"result":null}`)
	expect(l.Close(1), `"closed"`)
}

// The application's credentials reach the SDK, which refuses an answer without a device.
func TestCredentialsAreAskedFor(t *testing.T) {
	l := New()
	l.Open([]byte(`{"url":"http://127.0.0.1:1","user":"bob","credentials":true}`))
	defer l.Close(1)
	l.Call(1, []byte(`{"call":"connect","id":1}`))
	if got := l.Next(1, time.Minute); !strings.Contains(string(got), `{"token":1}`) {
		t.Fatalf("got %s, want a request for the credentials", got)
	}
	l.Call(1, []byte(`{"call":"answerToken","args":{"number":1,"token":"{}"}}`))
	if got := l.Next(1, time.Minute); !strings.Contains(string(got), `"unauthenticated"`) {
		t.Errorf("got %s, want a refusal of the credentials", got)
	}
}

// No request may cause a panic, or an answer that is not JSON.
func FuzzCall(f *testing.F) {
	for request := range badRequests {
		f.Add([]byte(request))
	}
	l := New()
	l.Open([]byte(`{"url":""}`))
	defer l.Close(1)
	f.Fuzz(func(t *testing.T, request []byte) {
		if got := l.Call(1, request); !json.Valid(got) || strings.Contains(string(got), `"code":"internal"`) {
			t.Errorf("got %s", got)
		}
	})
}

// The client name in the hello frame tells an operator which SDK is connected, unless the program sets its own name.
func TestClientName(t *testing.T) {
	for text, want := range map[string]string{
		`{"url":"http://h"}`:                                    "rookery-c/" + version.Number(),
		`{"url":"http://h","sdk":"python"}`:                     "rookery-python/" + version.Number(),
		`{"url":"http://h","sdk":"dart","clientName":"demo/1"}`: "demo/1",
	} {
		b := bind()
		var given config
		if err := parse([]byte(text), b.config, &given); err != nil {
			t.Fatal(err)
		}
		if cfg, err := newSession(b, given, nil).clientConfig(); err != nil || cfg.ClientName != want {
			t.Errorf("%s: %q, %v", text, cfg.ClientName, err)
		}
	}
}
