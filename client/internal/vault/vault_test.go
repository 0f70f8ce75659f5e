package vault

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// A user who has lost the only device gets the account key, the imported history and later messages back.
func TestRecovery(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	phone.record(w.message(bob, "before there is a vault"))
	old := `{"history":1}` + "\n" + `{"id":"1","conversation":{"user":"bob"},"from":{"user":"bob","device":1},"order":"1","time":"5","kind":"TEXT","payload":"b2xk"}` + "\ndamaged\n"
	phone.refused(Request{Action: Create, History: `{"history":2}`}, ReasonBadHistory)
	key := phone.must(Request{Action: Create, History: old}).Key
	unreadable := w.message(bob, "")
	unreadable.Protection = e2ee.Unreadable
	phone.record(w.message(bob, "new"), unreadable, w.message(e2ee.Conversation{Group: "g_channel"}, "post"))
	phone.secrets, phone.version = bytes.Repeat([]byte("1"), 100_000), 1 // too many for the header
	w.pass(3 * time.Second)
	w.unlink(phone)

	next := w.link()
	if s := next.inspect(); !s.Exists || s.Active {
		t.Fatalf("before the recovery: %+v", s)
	}
	next.refused(Request{Action: Create, Overwrite: true}, e2ee.ReasonNotApproved)
	next.record(w.message(bob, "while it waited"))
	got := next.must(Request{Action: Recover, Key: key}).Recovered
	if !got.Approved || got.Messages != 2 || !bytes.Equal(next.secrets, phone.secrets) {
		t.Fatalf("recovered %+v", got)
	}
	w.expect(key, "old", "new", "while it waited")
	for _, value := range next.store {
		if secret := parseRecoveryKey(key); bytes.Contains(value, toJSON([]byte(secret))) || bytes.Contains(value, toJSON(secret.private().Bytes())) {
			t.Fatal("the device has stored the recovery key")
		}
	}
}

func TestTypedKeys(t *testing.T) {
	key := recoveryKey(append([]byte{0, 0x42}, "0123456789abcdef"...))
	text := key.text()
	for _, typed := range []string{
		text, strings.ToLower(text), strings.ReplaceAll(text, "-", " "), strings.ReplaceAll(text, "-", "\u2011"), "“" + text + "”\r\n",
		strings.NewReplacer("0", "o", "1", "l").Replace(text), strings.ReplaceAll(text, "1", "I"), "Rookery recovery key of jörg at example.org:8080\n\n" + text + "\n",
	} {
		if !bytes.Equal(parseRecoveryKey(typed), key) {
			t.Errorf("%q is refused", typed)
		}
	}
	for _, typed := range []string{"", text[1:], text + "0", "Z" + text[1:], "Ü" + text[1:]} {
		if parseRecoveryKey(typed) != nil {
			t.Errorf("%q is accepted", typed)
		}
	}
}

// Each failure has its own reason, and leaves the vault as it was.
func TestRefusals(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	stranger := recoveryKey(random(secretSize))
	phone.refused(Request{Action: Recover, Key: stranger.text()}, ReasonNoVault)
	key := phone.create()
	phone.record(w.message(bob, "kept"))
	phone.save()
	good, next := w.Vault.Header, w.link()

	next.refused(Request{Action: Recover, Key: key[1:]}, ReasonMistyped)
	next.refused(Request{Action: Recover, Key: stranger.text()}, ReasonWrongKey)
	for _, at := range []int{0, 10, prefixSize + 5, len(good) - 1} {
		w.Vault.Header = slices.Clone(good)
		w.Vault.Header[at]++
		next.refused(Request{Action: Recover, Key: key}, ReasonDamaged)
		phone.refused(Request{Action: Save}, ReasonDamaged)
		phone.refused(Request{Action: Create}, ReasonDamaged)
	}
	// A server that has learned the public key still lacks the salt.
	forged := &dataKey{Data: random(keySize)}
	forged.Wrapped = lock{Public: parseRecoveryKey(key).lock().Public}.wrap(forged.Data)
	w.Vault.Header = newHeader("ann", forged, &manifest{Secrets: []byte("forged")})
	next.refused(Request{Action: Recover, Key: key}, ReasonWrongKey)
	phone.refused(Request{Action: Create}, ReasonLocked)

	w.Vault.Header, phone.offline = good, false
	phone.inspect()
	phone.offline = true
	for _, action := range []Action{Create, Recover, Save, Delete} {
		phone.refused(Request{Action: action, Key: key}, ReasonUnavailable)
	}
	if s := phone.inspect(); !s.Offline || !s.Active {
		t.Errorf("offline: %+v", s)
	}
	w.expect(key, "kept")

	phone.offline, w.Vault.Header = false, good[:20]
	w.expect(phone.must(Request{Action: Create, Overwrite: true}).Key, "kept")
}

// A server that never answers does not hold up Inspect, and callers that vanish leave room for others.
func TestAbandonedRequests(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	phone.create()
	for i := range mostJobs {
		phone.Start(fmt.Sprint(i), Request{Action: Inspect})
	}
	phone.refused(Request{Action: Inspect}, ReasonUnavailable)
	w.pass(2 * resultKept)
	w.intercept = func(d *device, c Call) *Answer {
		delete(d.calls, c.ID)
		return nil
	}
	for range 2 {
		if s := phone.inspect(); !s.Offline || !s.Active {
			t.Errorf("%+v", s)
		}
	}
}

// The other devices hear of each change, and keep the vault current under a new key.
func TestReplaceAndDelete(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	laptop := phone.approveAnother()
	first := phone.create()
	laptop.record(w.message(bob, "one"))
	laptop.save()
	second := phone.create()
	laptop.record(w.message(bob, "two"))
	laptop.save()
	w.expect(second, "one", "two")
	laptop.refused(Request{Action: Recover, Key: first}, ReasonWrongKey)

	phone.must(Request{Action: Delete})
	laptop.record(w.message(bob, "three"))
	w.pass(time.Hour)
	if !slices.Equal(laptop.events, []string{Created, Replaced, Deleted}) || len(phone.events) > 0 {
		t.Errorf("the laptop heard %v, and the phone %v", laptop.events, phone.events)
	}
	if w.Vault.Header != nil || len(w.Files) > 0 || len(laptop.store) > 1 || len(laptop.state.Keys) > 0 {
		t.Errorf("%d files and %d records remain", len(w.Files), len(laptop.store))
	}
}

// An unlinked device cannot open a later header, even if the server replays the one that it knew.
func TestUnlinkedDeviceIsLockedOut(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	laptop := phone.approveAnother()
	laptop.offline = true
	lost := phone.approveAnother()
	before := w.clone()
	w.unlink(lost) // the laptop has never seen it
	phone.offline = true
	laptop.offline, laptop.inbox = false, nil

	for _, text := range []string{"after the unlink", "after the replay"} {
		laptop.record(w.message(bob, text))
		laptop.save()
		for _, k := range lost.state.Keys {
			if w.Vault.Header.open("ann", k.Data) != nil {
				t.Fatalf("the lost device opens the vault %s", text)
			}
		}
		w.Vault, before.Vault = before.Vault, w.Vault
	}
	w.Vault = before.Vault
	w.expect(key, "after the unlink", "after the replay")
}

// A device whose store lacks the current key gets it from another.
func TestRestoredDeviceAsksForTheKey(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	laptop := phone.approveAnother()
	key := phone.create()
	clear(laptop.store)
	laptop.restart()
	laptop.record(w.message(bob, "hello"))
	w.pass(time.Minute)
	w.expect(key, "hello")
}

func TestReset(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	phone.record(w.message(bob, "before"))
	phone.save()
	version := w.Vault.Version
	phone.Reset()
	phone.secrets = []byte(`"new account key"`)
	phone.record(w.message(bob, "after"))
	w.pass(time.Minute)
	if s := phone.inspect(); s.Active || !s.Exists || w.Vault.Version != version || phone.approveAnother().key() != nil {
		t.Fatalf("after the reset: %+v", s)
	}
	phone.refused(Request{Action: Create}, ReasonLocked)
	phone.must(Request{Action: Recover, Key: key})
	w.expect(key, "before", "after")
}

// A lost file costs only its own messages, and a damaged one stays, because the damage may pass.
func TestDamagedAndMissingFiles(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.create()
	for range 18 {
		phone.record(w.message(bob, strings.Repeat("x", 60_000)))
	}
	phone.save()
	files := phone.state.Manifest.Files
	delete(w.Files, files[0].ID)
	good := w.Files[files[1].ID]
	w.Files[files[1].ID] = good[1:]
	w.unlink(phone)

	next := w.link()
	if got := next.must(Request{Action: Recover, Key: key}).Recovered; got.Lost != 12 || got.Messages != 6 || !got.Approved {
		t.Fatalf("recovered %d, and lost %d", got.Messages, got.Lost)
	}
	if s := next.inspect(); s.Dropped != 6 || !strings.Contains(s.Problem, "12 messages") {
		t.Errorf("%+v", s)
	}
	w.Files[files[1].ID] = good
	if got := w.recoverElsewhere(key); got.Lost != 6 || got.Messages != 12 {
		t.Fatalf("after the repair: recovered %d, and lost %d", got.Messages, got.Lost)
	}
}

// After a restore of the server, the newer recovery key works again, and deleted messages stay deleted.
func TestRollback(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	phone.create()
	secret := w.message(bob, "secret")
	phone.record(w.message(bob, "old"), secret)
	phone.save()
	backup := w.clone()
	key := phone.create()
	phone.record(w.message(bob, "lost"))
	phone.Forget(bob, []string{secret.ID})
	phone.save()

	w.server = backup
	phone.record(w.message(bob, "new"))
	w.pass(time.Minute)
	w.expect(key, "old", "new")
	if s := phone.inspect(); !strings.Contains(s.Problem, "restore") {
		t.Errorf("%+v", s)
	}
}

// If a device stops between the write and the result, the user must learn that the old key is dead.
func TestInterruptedCreate(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	phone.create()
	phone.record(w.message(bob, "kept"))
	phone.Start("lost", Request{Action: Create})
	w.settle()
	phone.restart()
	if s := phone.inspect(); !strings.Contains(s.Problem, "interrupted") {
		t.Fatalf("%+v", s)
	}
	w.intercept = func(_ *device, c Call) *Answer {
		if c.Method != "PUT" {
			return nil
		}
		w.serve(c)
		return &Answer{Code: "network"}
	}
	w.expect(phone.create(), "kept")
	if s := phone.inspect(); s.Problem != "" {
		t.Fatalf("%+v", s)
	}
}

// Three devices record the same messages and write at once, while calls fail, answers get lost,
// programs crash and devices are unlinked. No message is lost.
func TestDevicesWriteAtOnce(t *testing.T) {
	for seed := range uint64(15) {
		w, rnd := newWorld(t), rand.New(rand.NewPCG(seed, 0))
		key := w.link().create()
		w.devices[0].approveAnother().approveAnother()
		w.intercept = func(d *device, c Call) *Answer {
			switch rnd.IntN(20) {
			case 0:
				w.serve(c)
			case 1:
				w.serve(c)
				d.restart()
			case 2:
				d.restart()
			case 3:
			default:
				return nil
			}
			return &Answer{Code: "network"}
		}
		var want []string
		for i := range 60 {
			m := w.message(bob, fmt.Sprint(i, strings.Repeat(".", rnd.IntN(8000))))
			want = append(want, string(m.Payload))
			for n, d := range w.devices {
				if n == i%2 || rnd.IntN(2) == 0 {
					d.record(m)
				}
			}
			if w.pass(time.Duration(rnd.IntN(4000)) * time.Millisecond); i%20 == 10 {
				w.unlink(w.devices[2])
				w.devices[0].approveAnother()
			}
		}
		w.intercept = nil
		w.pass(time.Hour)
		w.expect(key, want...)
		if s := w.devices[0].inspect(); s.Pending != 0 || s.Problem != "" {
			t.Fatalf("seed %d: %+v", seed, s)
		}
	}
}

// A message every 20 s on two devices uses a small part of the day's quota of 1 GiB, and few files.
func TestUploadsArePaced(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	phone.create()
	laptop := phone.approveAnother()
	for range 6 * 180 {
		m := w.message(bob, "hello")
		phone.record(m)
		laptop.record(m)
		w.pass(20 * time.Second)
	}
	if s := phone.inspect(); w.uploaded > 32<<20 || len(w.Files) > 8 || s.Pending > 45 {
		t.Errorf("six hours cost %d MiB, in %d files; %+v", w.uploaded>>20, len(w.Files), s)
	}
}

var update = flag.Bool("update", false, "write the fixtures that testdata lacks")

// The fixture is a vault as the first release wrote it. Every later one must recover it.
func TestReleasedFormat(t *testing.T) {
	const name = "testdata/vault-1.json"
	var fixture struct {
		Key    string
		Server server
	}
	w := newWorld(t)
	text, err := os.ReadFile(name)
	if err != nil && *update {
		phone := w.link()
		fixture.Key = phone.create()
		deleted, forgotten := w.message(bob, "deleted"), w.message(bob, "forgotten")
		phone.record(w.message(bob, "hello"), deleted, forgotten, w.control(deleted, `{"delete":{}}`))
		phone.Forget(bob, []string{forgotten.ID})
		phone.save()
		fixture.Server = w.server
		text, _ = json.MarshalIndent(fixture, "", " ")
		err = os.WriteFile(name, append(text, '\n'), 0o600)
	}
	if err != nil || json.Unmarshal(text, &fixture) != nil {
		t.Fatal("cannot read the fixture: ", err)
	}
	w.server, w.counter, w.devices = fixture.Server, 100, nil
	w.expect(fixture.Key, "", "hello", `{"delete":{}}`)
	next := w.link()
	if next.must(Request{Action: Recover, Key: fixture.Key}); string(next.secrets) != `"account key"` {
		t.Errorf("the secrets are %q", next.secrets)
	}
}
