package vault

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

const timerOn, timerOff = `{"timer":{"seconds":60}}`, `{"timer":{"seconds":0}}`

// timer returns a timer of the chat with bob that is dated so far ahead.
func (w *world) timer(content string, ahead time.Duration) Message {
	m := w.control(w.message(bob, ""), content)
	m.Time += uint64(ahead.Milliseconds()) << 16
	return m
}

// A timer with a wrong date must not come back on at that date, whichever device has saved it or adds it again.
func TestTimerDatedAheadYieldsToANewerOne(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	laptop := phone.approveAnother()
	on := w.timer(timerOn, 24*time.Hour)
	phone.record(on)
	phone.filler()
	laptop.save()
	laptop.restart()
	laptop.record(w.timer(timerOff, 0))
	laptop.save()

	w.pass(25 * time.Hour)
	phone.record(on, w.message(bob, "stays"))
	phone.save()
	w.pass(time.Hour)
	phone.dropFiller()
	w.expect(key, timerOff, "stays")
}

// A clearing keeps the last timer before it, so the note that a timer was replaced must outlast the clearing too.
func TestReplacedTimerStaysOutAfterAClearing(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	on := w.timer(timerOn, 24*time.Hour)
	phone.record(on, w.timer(timerOff, 0))
	phone.save()

	w.pass(25 * time.Hour)
	phone.record(w.message(bob, "cleared"))
	phone.Forget(bob, nil)
	phone.save()
	w.pass(time.Hour)
	phone.record(on, w.message(bob, "stays"))
	phone.save()
	w.pass(time.Hour)
	w.expect(key, timerOff, "stays")
}

// The end of a timer applies to the messages that follow it, whatever its date.
func TestEndOfATimerDatedAhead(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	phone.record(w.timer(timerOn, 0), w.message(bob, "goes"), w.timer(timerOff, 24*time.Hour))
	w.pass(time.Second)
	phone.record(w.message(bob, "stays"), w.message(bob, "stays too"))
	phone.save()
	w.pass(time.Hour)
	w.expect(key, timerOn, timerOff, "stays", "stays too", timerOff)
}

// Only a new timer that the device trusts replaces another, and only one that is ahead of the device's clock.
func TestWhatReplacesNoTimer(t *testing.T) {
	for name, arrive := range map[string]func(d *device, saved, unsaved Message){
		"a backlog that another device has saved": func(d *device, saved, _ Message) { d.record(saved) },
		"a repair": func(d *device, _, m Message) {
			d.Record(e2ee.Item{Entry: &m.Incoming, Protection: m.Protection, Replaces: true}, m.Time)
		},
		"a forgery":         func(d *device, _, m Message) { m.Protection = e2ee.Downgraded; d.record(m) },
		"the server's word": func(d *device, _, m Message) { d.AdoptTimer(bob, 60, m.Time) },
		"a backdated timer": func(d *device, _, m Message) { d.w.pass(25 * time.Hour); d.record(m) },
	} {
		w := newWorld(t)
		phone := w.link()
		key := phone.create()
		saved, unsaved := w.timer(timerOn, 0), w.timer(timerOn, 0)
		phone.record(saved, w.timer(timerOff, 24*time.Hour))
		phone.save()
		arrive(phone, saved, unsaved)
		phone.save()
		if got := payloads([]byte(w.recoverElsewhere(key).History)); !slices.Contains(got, timerOff) {
			t.Errorf("after %s, the vault has %q", name, got)
		}
	}
}

// The note is as release 0.9 stores it.
func TestStoredReplacementOpens(t *testing.T) {
	all, _ := parseHistory([]byte(firstLine +
		`{"id":"1","conversation":{"user":"bob"},"time":"9","kind":"CONTROL","payload":"eyJ0aW1lciI6eyJzZWNvbmRzIjo2MH19"}` + "\n" +
		`{"id":"replaced:9","conversation":{"user":"bob"},"time":"9","note":"replaced"}`))
	if kept := newRules(all, 0).apply(all); len(all) != 2 || !slices.Equal(kept, all[1:]) {
		t.Errorf("%d of %d lines stay", len(kept), len(all))
	}
}
