package vault

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

// The highest value of each mark comes back, whichever device has written last, and clearing a chat does not unpin it.
func TestMarksAreRecovered(t *testing.T) {
	w := newWorld(t)
	phone := w.link()
	key := phone.must(Request{Action: Create, History: `{"history":1,"marks":[["g_1","read",4],["bob","pin",3],7,["","pin",1],["bob","read",-1]]}`}).Key
	laptop := phone.approveAnother()
	phone.record(w.message(bob, "hello"))
	phone.filler()
	phone.KeepMarks([]byte(`[["g_1","read",9]]`))
	phone.save()
	laptop.KeepMarks([]byte(`[["g_1","read",5]]`))
	laptop.save()
	laptop.Forget(bob, nil)
	laptop.dropFiller()
	got := w.recoverElsewhere(key)
	values := map[string]number{}
	for _, l := range headerMarks([]byte(got.History)) {
		values[l.Conversation.Group+l.ReplyTo] += l.Order
	}
	if len(values) != 2 || values["pin"] != 3 || values["g_1read"] != 9 || got.Messages != 0 {
		t.Errorf("recovered %.200s", got.History)
	}
	if laptop.KeepMarks([]byte(`[["bob","pin",3]]`)); len(laptop.pending.entries) > 0 {
		t.Error("a mark that the vault has waits to be saved again")
	}
}

// Every later version must recover the marks of the fixture. Never write it again.
func TestStoredMarksOpen(t *testing.T) {
	const name = "testdata/vault-1-marks.json"
	marks := []string{`["bob","pin",3]`, `["bob","star:m1",5]`, `["g_1","read",9]`}
	var fixture struct {
		Key    string
		Server server
	}
	w := newWorld(t)
	text, err := os.ReadFile(name)
	if err != nil && *update {
		phone := w.link()
		fixture.Key = phone.create()
		phone.record(w.message(bob, "hello"))
		phone.KeepMarks([]byte("[" + strings.Join(marks, ",") + "]"))
		phone.save()
		fixture.Server = w.server
		text, _ = json.MarshalIndent(fixture, "", " ")
		err = os.WriteFile(name, append(text, '\n'), 0o600)
	}
	if err != nil || json.Unmarshal(text, &fixture) != nil {
		t.Fatal("cannot read the fixture: ", err)
	}
	w.server, w.counter, w.devices = fixture.Server, 100, nil
	got := w.recoverElsewhere(fixture.Key)
	for _, mark := range marks {
		if !strings.Contains(got.History, mark) || got.Messages != 1 {
			t.Errorf("want %s and one message in %s", mark, got.History)
		}
	}
}
