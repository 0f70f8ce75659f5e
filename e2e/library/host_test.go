package library

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/node/nodetest"
	"github.com/rookery-im/rookery/sdk/bridge"
)

func startNode(t *testing.T) (url string) {
	t.Parallel()
	cfg := nodetest.Config(t)
	cfg.History, cfg.Directory, cfg.Requests = time.Hour, true, cfg.ServerRequests
	return nodetest.Start(t, cfg).URL
}

// host is a program with one handle.
type host struct {
	*bridge.Library
	t           *testing.T
	user, store string
	items       []string // taken, and not yet expected
}

func signUp(t *testing.T, url, user string) *host {
	h := &host{t: t, user: user, store: filepath.Join(t.TempDir(), "store")}
	h.open(url, "")
	h.call("register", "")
	h.call("connect", "")
	return h
}

func (h *host) open(url, more string) {
	l := bridge.New()
	h.Library, h.items = l, nil
	h.has(string(l.Open(fmt.Appendf(nil, `{"url":%q,"user":%q,"password":"correct horse","store":%q%s}`, url, h.user, h.store, more))), `"result":1`)
	h.t.Cleanup(func() { l.Close(1) })
}

func (h *host) restart(url, more string) {
	h.Close(1)
	h.open(url, more)
	h.call("connect", "")
}

func (h *host) request(format string, args ...any) string {
	return string(h.Call(1, fmt.Appendf(nil, format, args...)))
}

// call returns the result of a call that must succeed.
func (h *host) call(name, format string, args ...any) string {
	h.t.Helper()
	return h.field(h.request(`{"call":%q,"timeout":60000,"args":{%s}}`, name, fmt.Sprintf(format, args...)), "result")
}

func (h *host) field(text string, path ...string) string {
	h.t.Helper()
	for _, name := range path {
		var object map[string]json.RawMessage
		if err := json.Unmarshal([]byte(text), &object); err != nil || object[name] == nil {
			h.t.Fatalf("no %s in %s (%v)", name, text, err)
		}
		text = string(object[name])
	}
	return text
}

func (h *host) has(text, part string) {
	h.t.Helper()
	if !strings.Contains(text, part) {
		h.t.Fatalf("no %s in %s", part, text)
	}
}

// item waits for the first item with that part, and acks the events before it.
func (h *host) item(part string) string {
	h.t.Helper()
	for i := 0; ; {
		if i == len(h.items) {
			var next struct{ Result []json.RawMessage }
			if err := json.Unmarshal(h.Next(1, time.Minute), &next); err != nil || len(next.Result) == 0 {
				h.t.Fatalf("no item with %s (%v)", part, err)
			}
			for _, item := range next.Result {
				h.items = append(h.items, string(item))
			}
		}
		switch item := h.items[i]; {
		case strings.Contains(item, part):
			h.items = slices.Delete(h.items, i, i+1)
			return item
		case strings.HasPrefix(item, `{"ack"`):
			h.items = slices.Delete(h.items, i, i+1)
			h.request(`{"call":"ack","args":{"number":%s}}`, h.field(item, "ack"))
		default:
			i++
		}
	}
}

// event handles the next event of a type.
func (h *host) event(kind string) string {
	h.t.Helper()
	item := h.item(fmt.Sprintf(`"event":{"type":%q`, kind))
	h.call("ack", `"number":%s`, h.field(item, "ack"))
	return h.field(item, "event")
}
