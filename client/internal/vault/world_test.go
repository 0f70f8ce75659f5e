package vault

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

var (
	bob   = e2ee.Conversation{User: "bob"}
	carol = e2ee.Conversation{User: "carol"}
)

// server keeps the vault's routes and the uploads of one user.
type server struct {
	Vault remote
	Files map[string][]byte
}

func (s server) clone() server { return server{s.Vault, maps.Clone(s.Files)} }

// world is the devices of the user ann, with a server and a clock.
type world struct {
	t *testing.T
	server
	now      time.Time
	devices  []*device
	counter  int
	uploaded int // bytes, as the quota counts them
	// intercept may answer a call in the server's place.
	intercept func(d *device, c Call) *Answer
}

func newWorld(t *testing.T) *world {
	return &world{t: t, server: server{Files: map[string][]byte{}}, now: time.UnixMilli(1_800_000_000_000)}
}

func mediaID(n int) string {
	return "m_" + strings.Map(func(r rune) rune { return r - '0' + 'a' }, fmt.Sprintf("%048d", n))
}

func (w *world) serve(c Call) Answer {
	w.counter++
	id, isMedia := strings.CutPrefix(c.Path, "/v1/media/")
	switch {
	case c.Upload != nil:
		w.Files[mediaID(w.counter)], w.uploaded = c.Upload, w.uploaded+max(len(c.Upload), 64<<10)
		return Answer{Body: []byte(mediaID(w.counter))}
	case w.Files[c.Download] != nil:
		return Answer{Body: w.Files[c.Download]}
	case isMedia:
		delete(w.Files, id)
	case c.Method == "GET" && w.Vault.Header != nil:
		return Answer{Body: toJSON(w.Vault)}
	case c.Method == "DELETE":
		w.Vault = remote{}
	case c.Method == "PUT":
		var next remote
		if json.Unmarshal([]byte(c.Body), &next) != nil || len(next.Header) > 64<<10 || len(next.Media) > mostMedia || slices.ContainsFunc(next.Media, func(id string) bool { return len(id) != 50 }) {
			w.t.Fatalf("the server refuses a header of %d bytes with %d ids", len(next.Header), len(next.Media))
		}
		if next.Version != w.Vault.Version {
			return Answer{Code: "failed_precondition", Reason: "vault_changed"}
		}
		w.Vault, w.Vault.Version = next, number(w.counter)
	default:
		return Answer{Code: "not_found"}
	}
	return Answer{}
}

// device is a Machine with its store, and stands in for its encryption.
type device struct {
	*Machine
	w       *world
	id      uint32
	store   map[string][]byte
	queue   []Call
	wake    int64
	offline bool

	secrets []byte // nil unless it is approved
	version uint64
	inbox   [][]byte
	last    []byte // what it has shared
	events  []string
}

// link adds a device, which is approved if it is the first.
func (w *world) link() *device {
	w.counter++
	d := &device{w: w, id: uint32(w.counter), store: map[string][]byte{}}
	if w.counter == 1 {
		d.secrets = []byte(`"account key"`)
	}
	w.devices = append(w.devices, d)
	d.restart()
	w.settle()
	return d
}

func (d *device) approveAnother() *device {
	other := d.w.link()
	other.secrets = d.secrets
	if d.last != nil {
		other.inbox = append(other.inbox, d.last)
	}
	d.w.settle()
	return other
}

func (w *world) unlink(d *device) {
	w.devices = slices.DeleteFunc(w.devices, func(other *device) bool { return other == d })
}

func (d *device) restart() {
	var records []e2ee.Record
	for key, value := range d.store {
		records = append(records, e2ee.Record{Key: key, Value: value})
	}
	m, err := Open(e2ee.Address{User: "ann", Device: d.id}, d, records, func() time.Time { return d.w.now })
	if err != nil {
		d.w.t.Fatal(err)
	}
	d.Machine, d.queue = m, nil
}

func (d *device) Refresh()                    {}
func (d *device) Status() e2ee.Status         { return e2ee.Status{Approved: d.secrets != nil} }
func (d *device) Secrets([]byte) []byte       { return d.secrets }
func (d *device) SecretsVersion() uint64      { return d.version }
func (d *device) IsChannel(group string) bool { return group == "g_channel" }
func (d *device) Notify(n e2ee.Notice)        { d.events = append(d.events, string(n.Payload)) }

func (d *device) Restore(secrets []byte) error {
	if d.secrets == nil {
		d.secrets = secrets
	}
	return nil
}

func (d *device) Share(value []byte) {
	d.last = value
	for _, other := range d.w.devices {
		if other != d && other.secrets != nil {
			other.inbox = append(other.inbox, value)
		}
	}
}

func (d *device) Shared() (values [][]byte) {
	if !d.offline {
		values, d.inbox = d.inbox, nil
	}
	return values
}

func (d *device) Siblings() (ids []uint32, current bool) {
	for _, other := range d.w.devices {
		if other != d && other.secrets != nil {
			ids = append(ids, other.id)
		}
	}
	return ids, !d.offline
}

// step flushes, and makes one call. It reports whether anything has happened.
func (d *device) step() bool {
	busy := len(d.inbox) > 0 && !d.offline
	effects, calls := d.FlushWith(func() e2ee.Effects { return e2ee.Effects{} })
	for _, r := range effects.Writes {
		if d.store[r.Key] = r.Value; r.Value == nil {
			delete(d.store, r.Key)
		}
	}
	if d.wake, d.queue = effects.Wake, append(d.queue, calls...); len(d.queue) == 0 {
		return busy || len(effects.Writes) > 0
	}
	c, m := d.queue[0], d.Machine
	d.queue = d.queue[1:]
	var a *Answer
	if d.offline {
		a = &Answer{Code: "network", Message: "no network"}
	} else if d.w.intercept != nil {
		a = d.w.intercept(d, c)
	}
	if a == nil {
		a = new(d.w.serve(c))
	}
	m.Answer(c.ID, *a)
	return true
}

// settle lets the devices take turns, call by call, until none has work at this time.
func (w *world) settle() {
	for turns, busy := 0, true; busy; turns++ {
		busy = false
		for _, d := range w.devices {
			busy = d.step() || busy
		}
		if turns > 5000 {
			w.t.Fatal("the devices never come to rest")
		}
	}
}

// pass moves the clock from one Wake to the next.
func (w *world) pass(d time.Duration) {
	for end := w.now.Add(d); ; {
		w.settle()
		next := end.UnixMilli()
		for _, d := range w.devices {
			next = earliest(next, d.wake)
		}
		if !w.now.Before(end) {
			return
		}
		w.now = time.UnixMilli(max(next, w.now.UnixMilli()+1))
	}
}

func (d *device) ask(r Request) Result {
	d.Start("ticket", r)
	for range 60 {
		d.w.settle()
		if result, done := d.Result("ticket"); done {
			d.w.settle()
			return result
		}
		d.w.pass(time.Second)
	}
	d.w.t.Fatalf("%s has no result after a minute", r.Action)
	return Result{}
}

func (d *device) must(r Request) Result {
	d.w.t.Helper()
	result := d.ask(r)
	if result.Refusal != nil {
		d.w.t.Fatalf("%s: %v", r.Action, result.Refusal)
	}
	return result
}

func (d *device) refused(r Request, reason string) {
	d.w.t.Helper()
	if got := d.ask(r).Refusal; got == nil || got.Reason != reason {
		d.w.t.Fatalf("%s: got %v, want %s", r.Action, got, reason)
	}
}

func (d *device) create() string  { d.w.t.Helper(); return d.must(Request{Action: Create}).Key }
func (d *device) save()           { d.w.t.Helper(); d.must(Request{Action: Save}) }
func (d *device) inspect() Status { return *d.must(Request{Action: Inspect}).Status }

// Message is what a test records.
type Message struct {
	e2ee.Incoming
	Time       uint64
	Protection e2ee.Protection
}

// message returns a text from the other user of a conversation.
func (w *world) message(chat e2ee.Conversation, text string) Message {
	w.counter++
	in := e2ee.Incoming{ID: fmt.Sprint("id-", w.counter), Conversation: chat, From: e2ee.Address{User: chat.User, Device: 1}, Kind: 1, Payload: []byte(text)}
	return Message{in, uint64(w.now.UnixMilli())<<16 + uint64(w.counter), e2ee.Encrypted}
}

func (w *world) control(target Message, content string) Message {
	m := w.message(target.Conversation, content)
	m.Kind, m.ReplyTo = e2ee.KindControl, target.ID
	return m
}

func (w *world) picture(chat e2ee.Conversation, id string) Message {
	m := w.message(chat, `{"media":{"id":"`+id+`"}}`)
	m.Kind = 2
	return m
}

func (d *device) record(messages ...Message) {
	for _, m := range messages {
		d.Record(e2ee.Item{Entry: &m.Incoming, Protection: m.Protection}, m.Time)
	}
}

func payloads(history []byte) (texts []string) {
	for _, text := range bytes.Split(bytes.TrimSpace(history), []byte("\n"))[1:] {
		var f fields
		if json.Unmarshal(text, &f) == nil && f.Note == "" {
			texts = append(texts, string(f.Payload))
		}
	}
	return texts
}

// recoverElsewhere recovers on a device that leaves again before it writes.
func (w *world) recoverElsewhere(key string) Recovered {
	w.t.Helper()
	other := &world{t: w.t, server: w.clone(), now: w.now, counter: w.counter + 1}
	return *other.link().must(Request{Action: Recover, Key: key}).Recovered
}

// expect checks what a recovery returns, and that the files on the server hold nothing more.
func (w *world) expect(key string, want ...string) {
	w.t.Helper()
	if got := payloads([]byte(w.recoverElsewhere(key).History)); !slices.Equal(got, want) {
		w.t.Fatalf("recovered %.60q, want %.60q", got, want)
	}
	h := w.Vault.Header
	for _, f := range h.open("ann", parseRecoveryKey(key).unwrap(h.wrapped())).Files {
		for _, text := range payloads(unseal(f.Key, w.Files[f.ID], nil)) {
			if !slices.Contains(want, text) {
				w.t.Fatalf("a file still has %.60q", text)
			}
		}
	}
}
