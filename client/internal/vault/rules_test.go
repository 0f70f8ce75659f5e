package vault

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

const deleteIt = `{"delete":{}}`

// filler is large enough to keep the messages before and after it in different files.
func (d *device) filler() {
	for range 7 {
		d.record(d.w.message(carol, strings.Repeat("x", 60_000)))
	}
	d.save()
}

func (d *device) dropFiller() {
	d.Forget(carol, nil)
	d.save()
}

// A deleted message leaves with its edits, its reactions and its file, unless another message has the file.
func TestDeletion(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	photo, shared, forwarded := w.picture(bob, mediaID(1001)), w.picture(bob, mediaID(1002)), w.picture(bob, mediaID(1002))
	phone.record(photo, shared, forwarded, w.picture(carol, "m_malformed"))
	phone.filler()
	phone.record(w.control(photo, `{"edit":{"text":"caption"}}`), w.control(photo, `{"reaction":{"emoji":"x"}}`))
	phone.filler()
	if !slices.Contains(w.Vault.Media, mediaID(1001)) {
		t.Fatal("the vault does not list the photo")
	}
	phone.record(w.control(photo, deleteIt), w.control(shared, deleteIt))
	phone.save()
	if slices.Contains(w.Vault.Media, mediaID(1001)) || !slices.Contains(w.Vault.Media, mediaID(1002)) {
		t.Errorf("the vault lists %v", w.Vault.Media)
	}
	phone.dropFiller()
	w.expect(key, "", "", string(forwarded.Payload), deleteIt, deleteIt)
}

// What an app would ignore removes nothing.
func TestIgnoredRules(t *testing.T) {
	for name, change := range map[string]func(*Message){
		"another user":         func(m *Message) { m.From.User = "mallory" },
		"another conversation": func(m *Message) { m.Conversation = carol },
		"plaintext":            func(m *Message) { m.Protection = e2ee.Plain },
		"unverified":           func(m *Message) { m.Protection = e2ee.Unverified },
		"a text":               func(m *Message) { m.Kind = 1 },
		"two bodies":           func(m *Message) { m.Payload = []byte(`{"delete":{},"edit":{}}`) },
		"upper case":           func(m *Message) { m.Payload, m.Time = []byte(`{"TIMER":{"seconds":1}}`), 1 },
		"a downgraded timer": func(m *Message) {
			m.Payload, m.Time, m.Protection = []byte(`{"timer":{"seconds":1}}`), 1, e2ee.Downgraded
		},
	} {
		w := newWorld(t)
		phone := w.link()
		key := phone.create()
		kept := w.message(bob, "kept")
		rule := w.control(kept, deleteIt)
		change(&rule)
		phone.record(kept, rule)
		w.pass(time.Minute)
		if !slices.Contains(payloads([]byte(w.recoverElsewhere(key).History)), "kept") {
			t.Errorf("%s has removed the message", name)
		}
	}
}

// A device that was offline does not bring back what the user has removed on another.
func TestForgottenMessagesStayOut(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	laptop := phone.approveAnother()
	laptop.offline = true
	one, two, three := w.message(bob, "one"), w.message(bob, "two"), w.message(carol, "three")
	phone.record(one, two, three)
	laptop.record(one, two, three, w.control(one, `{"edit":{"text":"One"}}`))
	phone.save()
	phone.Forget(bob, []string{strings.ToUpper(one.ID)})
	phone.Forget(carol, nil)
	phone.record(w.message(carol, "four"))
	phone.save()
	laptop.offline = false
	laptop.save()
	w.expect(key, "two", "four")
}

// A disappearing message leaves by itself, with an edit that was made after the timer was turned off.
func TestDisappearingMessages(t *testing.T) {
	const on, off = `{"timer":{"seconds":600}}`, `{"timer":{}}`
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	before, start := w.message(bob, "before"), w.control(w.message(bob, ""), on)
	photo := w.picture(bob, mediaID(1001))
	phone.record(before, photo)
	phone.filler()
	phone.record(start) // it was unreadable at first
	phone.record(w.control(w.message(bob, ""), off), w.control(photo, `{"edit":{"text":"caption"}}`), w.message(bob, "after"))
	phone.save()
	if w.pass(9 * time.Minute); !slices.Contains(w.Vault.Media, mediaID(1001)) {
		t.Fatal("the photo has left early")
	}
	if w.pass(2 * time.Minute); slices.Contains(w.Vault.Media, mediaID(1001)) {
		t.Fatal("the vault still lists the photo")
	}
	phone.dropFiller()
	w.expect(key, "before", on, off, "after")
}

// A timer from before the user's joining counts too, by the server's clock.
func TestAdoptedTimerAndAWrongClock(t *testing.T) {
	for _, wrong := range []time.Duration{time.Hour, -time.Hour} {
		w := newWorld(t)
		phone := w.link()
		phone.now = func() time.Time { return w.now.Add(wrong) }
		phone.create()
		phone.AdoptTimer(e2ee.Conversation{Group: "g_1"}, 600, 1)
		phone.record(w.picture(e2ee.Conversation{Group: "g_1"}, mediaID(1001)))
		for _, kept := range []bool{true, true, false} {
			if phone.save(); slices.Contains(w.Vault.Media, mediaID(1001)) != kept {
				t.Fatalf("with a clock off by %v, kept is not %v", wrong, kept)
			}
			if left := time.UnixMilli(phone.due()).Sub(phone.now()); kept && (left <= 0 || left > 11*time.Minute) {
				t.Errorf("with a clock off by %v, the next save is in %v", wrong, left)
			}
			w.now = w.now.Add(6 * time.Minute)
		}
	}
}

// Clearing a chat leaves its timer on. A device that cannot save still drops what has disappeared.
func TestTimerOutlastsClearing(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	phone.create()
	phone.record(w.control(w.message(bob, ""), `{"timer":{"seconds":60}}`))
	phone.Forget(bob, nil)
	phone.save()
	phone.offline = true
	phone.record(w.message(bob, "gone soon"))
	w.pass(2 * time.Hour)
	for key, value := range phone.store {
		if bytes.Contains(value, toJSON([]byte("gone soon"))) {
			t.Errorf("the record %s still has the message", key)
		}
	}
}

// At the limit a flood loses its own oldest messages, and other chats keep theirs.
func TestSizeLimit(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	phone.limit = 2 << 20
	key := phone.create()
	phone.record(w.message(bob, "oldest"))
	for range 8 {
		phone.filler()
	}
	phone.record(w.message(carol, "newest"))
	phone.save()
	got, s := payloads([]byte(w.recoverElsewhere(key).History)), phone.inspect()
	if s.Size > s.Limit || s.Size < s.Limit/2 || s.Dropped+len(got) != 58 || got[0] != "oldest" || got[len(got)-1] != "newest" {
		t.Errorf("%d messages; %+v", len(got), s)
	}
}

// When the server refuses the size of the files, the vault keeps the newest, and all of the history.
// The attempts meet the rate limit.
func TestTooManyFiles(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	var last time.Time
	w.intercept = func(_ *device, c Call) *Answer {
		if w.now.Equal(last) && c.Method != "" {
			return &Answer{Code: "rate_limited"}
		}
		if last = w.now; strings.Count(c.Body, `"m_`) > 11 {
			return &Answer{Code: "payload_too_large", Reason: "vault_full"}
		}
		return nil
	}
	for i := range 20 {
		phone.record(w.picture(bob, mediaID(1000+i)))
	}
	phone.save()
	if s := phone.inspect(); !slices.Contains(w.Vault.Media, mediaID(1019)) || w.recoverElsewhere(key).Messages != 20 || s.Problem == "" {
		t.Errorf("the vault lists %d ids; %+v", len(w.Vault.Media), s)
	}
}

// A recovered message still says who could not read it.
func TestReadability(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	group := e2ee.Conversation{Group: "g_1"}
	phone.RecordSent(e2ee.Outgoing{ID: "1", To: group, Payload: []byte("hello")}, 1, 5, true)
	phone.Record(e2ee.Item{Notice: &e2ee.Notice{Type: e2ee.CannotRead, ID: "1", Conversation: group, Users: []string{"bob", "carol"}}}, 0)
	phone.Record(e2ee.Item{Notice: &e2ee.Notice{Type: e2ee.CanRead, ID: "1", Conversation: group, Users: []string{"bob"}}}, 0)
	phone.save()
	if got := w.recoverElsewhere(key); got.Messages != 1 || !strings.Contains(got.History, `"payload":"aGVsbG8=","protection":"encrypted","unreadableFor":["carol"]`) {
		t.Error(got.History)
	}
}

func FuzzHistory(f *testing.F) {
	f.Add([]byte(`{"id":"1","conversation":{"user":"bob"},"time":"5","kind":"CONTROL","replyTo":"1","payload":"eyJkZWxldGUiOnt9fQ=="}`))
	f.Add([]byte(`{"id":"1","conversation":{"user":"bob"},"time":5,"kind":[],"note":"chat"}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		all, _ := parseHistory(append([]byte(firstLine), text...))
		kept := newRules(all, 1).apply(sorted(all))
		if again, _ := parseHistory(formatHistory(kept)); len(again) != len(kept) || toJSON(newIndex(kept)) == nil || toJSON(lines(kept)) == nil {
			t.Errorf("%d lines became %d", len(kept), len(again))
		}
	})
}

// A recovery must not bring back what an admin has removed. Only the encryption can name an admin.
func TestAdminsDeletion(t *testing.T) {
	for protection, stays := range map[e2ee.Protection]bool{e2ee.Encrypted: false, e2ee.Plain: true, e2ee.Downgraded: true} {
		chat := e2ee.Conversation{Group: "g_1"}
		all := []*line{
			newLine(fields{ID: "1", Conversation: chat, From: e2ee.Address{User: "bob"}, Payload: []byte("spam"), Protection: e2ee.Encrypted}),
			newLine(fields{ID: "2", Conversation: chat, From: e2ee.Address{User: "ann"}, RemovedBy: "ann", Kind: "CONTROL", ReplyTo: "1", Payload: []byte(deleteIt), Protection: protection}),
		}
		if got := newRules(all, 0).apply(all)[0].hasPayload; got != stays {
			t.Errorf("after a deletion that is %s, the message stays: %v", protection, got)
		}
	}
}
