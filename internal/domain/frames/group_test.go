package frames

import (
	"errors"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func written(t *testing.T, enc Encoding, entry string) string {
	t.Helper()
	e := new(storepb.Entry)
	if err := protojson.Unmarshal([]byte(entry), e); err != nil {
		t.Fatal(err)
	}
	out, ok, err := AppendEntry(nil, enc, e, 1)
	if !ok || err != nil {
		t.Fatalf("%s: %v, %v", entry, ok, err)
	}
	return string(out)
}

// Clients get every role and permission spelled out, and never an account or a shard.
func TestGroupEvents(t *testing.T) {
	const members = `"members":[{"user":"al","account":7,"shard":3,"role":"OWNER"},{"user":"bo","account":8,"shard":4},{"user":"cy","role":"ADMIN"}]`
	const shown = `"members":[{"user":"al","role":"OWNER"},{"user":"bo","role":"MEMBER"},{"user":"cy","role":"ADMIN"}]`
	for stored, want := range map[string]string{
		`"CREATED","settings":{"name":"Tea","description":"at six","icon":"pot","whoMayAdd":"ADMINS"},` + members: `"created":{"name":"Tea","description":"at six","icon":"pot","whoMaySend":"EVERYONE","whoMayAdd":"ADMINS",` + shown + `}`,
		`"UPDATED","settings":{"name":"Tea","description":"at six","icon":"pot","whoMaySend":"ADMINS"}`:           `"updated":{"name":"Tea","description":"at six","icon":"pot","whoMaySend":"ADMINS","whoMayAdd":"EVERYONE"}`,

		`"ADDED","members":[{"user":"bo","account":8}]`: `"added":{"users":["bo"]}`,
		`"ADDED",` + members:                            `"added":{"users":["al","bo","cy"],"roles":{"al":"OWNER","cy":"ADMIN"}}`,
		`"REMOVED",` + members:                          `"removed":{"users":["al","bo","cy"]}`,
		`"ROLE_CHANGED",` + members:                     `"roleChanged":{` + shown + `}`,
		`"DELETED"`:                                     `"deleted":{}`,
	} {
		got := written(t, JSON, `{"seq":5,"groupEvent":{"group":"g_1","order":3,"time":9,"by":"al","change":`+stored+`}}`)
		if want = `{"groupEvent":{"seq":"5","group":"g_1","order":"3","time":"9","by":"al",` + want + `}}`; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// An entry of a group's history has no seq, and a stream's event has one for its id.
func TestGroupEntries(t *testing.T) {
	const deleted = `"groupEvent":{"group":"g_1","order":3,"change":"DELETED"}`
	for _, c := range []struct {
		enc         Encoding
		entry, want string
	}{
		{JSON, `{` + deleted + `}`, `{"groupEvent":{"group":"g_1","order":"3","deleted":{}}}`},
		{JSON, `{"message":{"from":"al","peer":"g_1","order":2}}`, `{"deliver":{"from":{"user":"al"},"conversation":{"group":"g_1"},"order":"2"}}`},
		{JSON, `{"seq":9,"receipt":{"peer":"g_1","by":"g_1","delivered":2}}`, `{"receipt":{"seq":"9","conversation":{"group":"g_1"},"by":"g_1","deliveredUpTo":"2"}}`},
		{EventStream, `{"seq":5,` + deleted + `}`, "event: groupEvent\nid: 5\ndata: " + `{"groupEvent":{"seq":"5","group":"g_1","order":"3","deleted":{}}}` + "\n\n"},
	} {
		if got := written(t, c.enc, c.entry); got != c.want {
			t.Errorf("got  %s\nwant %s", got, c.want)
		}
	}
}

// Neither may be skipped or shown as something else, because the next ack would delete it.
func TestUnknownChangeAndUnresolvedReferenceAreErrors(t *testing.T) {
	for _, e := range []*storepb.Entry{
		{Body: &storepb.Entry_GroupEvent{GroupEvent: &storepb.GroupEvent{Change: 99}}},
		{Body: &storepb.Entry_GroupRef{GroupRef: &storepb.GroupRef{Group: "g_1", Order: 1}}},
	} {
		if f, err := EntryFrame(e, 1); f != nil || !errors.Is(err, ErrUnknownEntry) {
			t.Errorf("%v: %v, %v", e, f, err)
		}
	}
}
