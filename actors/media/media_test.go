package media

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const ttl = 10 * time.Hour

// stored runs an actor as if it hibernated before every input, so only its rows count.
type stored struct {
	actor.Rows
	t    *testing.T
	id   string
	rows map[string][]byte
	now  uint64

	history actor.Retention
	relayed []*storepb.Step
}

func newStored(t *testing.T, id string) *stored {
	return &stored{t: t, id: id, rows: map[string][]byte{}, now: 100 * dayMillis}
}

func (s *stored) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	for _, key := range slices.Sorted(maps.Keys(s.rows)) {
		if key[0] == kind && strings.HasPrefix(key[1:], string(prefix)) && key[1:] >= string(from) {
			if err := fn([]byte(key[1:]), s.rows[key]); err == actor.SkipRest {
				break
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *stored) load() actor.Core {
	core, err := Kinds(Settings{TimeToLive: ttl, Quota: 1 << 20}).Of(s.id).Load(s.id, s, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	return core
}

func (s *stored) step(in actor.Input) actor.Output {
	out := s.load().Step(actor.Context{Now: s.now, Expiry: s.now, Level: feature.Newest, History: s.history}, in)
	for _, e := range out.Effects {
		if relay, ok := e.(actor.Relay); ok {
			s.relayed = append(s.relayed, relay.Step)
		}
	}
	for _, m := range out.Mutations {
		if row := m.GetRow(); row.Value == nil {
			delete(s.rows, string(row.GetKey()))
		} else {
			s.rows[string(row.GetKey())] = row.GetValue()
		}
	}
	return out
}

// after moves the clock, and ticks the actor if its deadline has passed.
func (s *stored) after(d time.Duration) {
	s.now += millis(d)
	if due := s.load().Deadline(); due != 0 && due <= s.now {
		s.step(actor.Tick{Expiry: s.now})
	}
}

func (s *stored) ask(code string, ask *nodepb.Ask) *nodepb.Answer {
	s.t.Helper()
	var a *nodepb.Answer
	for _, e := range s.step(ask).Effects {
		switch e := e.(type) {
		case actor.ToConn:
			a = e.Msg.(*nodepb.Answer)
		case actor.ReadRows:
			m, _ := e.Query.Run(s)
			a = m.(*nodepb.Answer)
		}
	}
	if a.GetFault().GetCode() != code {
		s.t.Fatalf("%v: got %v, want the code %q", ask, a, code)
	}
	return a
}

func (s *stored) file(code, id string, q *nodepb.FileRequest) *nodepb.MediaView {
	s.t.Helper()
	q.Id = id
	return s.ask(code, &nodepb.Ask{Body: &nodepb.Ask_File{File: q}}).GetMedia()
}

func reserve(name string) *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Reserve_{Reserve: &nodepb.FileRequest_Reserve{
		File: &storepb.MediaFile{Name: name, Sha256: []byte("sum")}, Row: &storepb.MediaRow{Owner: "alice", Account: 7},
	}}}
}

func confirm() *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Confirm_{Confirm: &nodepb.FileRequest_Confirm{}}}
}

func get() *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Get_{Get: &nodepb.FileRequest_Get{}}}
}

func renew(holder string) *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Renew_{Renew: &nodepb.FileRequest_Renew{Holder: holder}}}
}

func release(holders ...string) *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Release_{Release: &nodepb.FileRequest_Release{Holders: holders}}}
}

func remove(owner string, account uint64) *nodepb.FileRequest {
	return &nodepb.FileRequest{Body: &nodepb.FileRequest_Delete_{Delete: &nodepb.FileRequest_Delete{Owner: owner, Account: account}}}
}

func (s *stored) expectNoRows() {
	s.t.Helper()
	if len(s.rows) > 0 {
		s.t.Fatalf("rows are left: %q", slices.Collect(maps.Keys(s.rows)))
	}
}

// Sweeps delete without a lock. That is safe only if a name never returns after its last id.
func TestNameGoesWithLastID(t *testing.T) {
	s := newStored(t, "f:x")
	s.file("", "a", reserve("first"))
	s.file("", "a", confirm())
	s.after(ttl / 2)
	if name := s.file("", "b", reserve("second")).GetFile().GetName(); name != "first" {
		t.Fatalf("the same bytes got the second name %q", name)
	}
	s.file("", "b", confirm())
	s.after(ttl / 2)
	s.file("not_found", "a", get())
	s.file("", "b", renew(""))
	s.after(ttl - time.Second)
	s.file("permission_denied", "b", remove("bob", 7))
	s.file("permission_denied", "b", remove("alice", 8)) // the next owner of the name
	s.file("", "b", remove("alice", 7))
	s.expectNoRows()
	if name := s.file("", "c", reserve("third")).GetFile().GetName(); name != "third" {
		t.Fatalf("the name %q has returned", name)
	}
}

// The node of an upload may crash before its file is stored.
func TestPendingIDIsUnusableAndExpires(t *testing.T) {
	s := newStored(t, "f:x")
	s.file("", "a", reserve("first"))
	s.file("not_found", "a", get())
	s.file("not_found", "a", renew("alice"))
	if ids, err := ConfirmedIDs(s); err != nil || len(ids) != 0 {
		t.Fatalf("got %v, %v", ids, err)
	}
	s.after(limits.MediaPending)
	s.file("not_found", "a", confirm())
	s.expectNoRows()
}

func TestPictureLivesWhileInUse(t *testing.T) {
	s := newStored(t, "f:x")
	s.file("", "a", reserve("first"))
	s.file("", "a", confirm())
	s.file("", "a", renew("alice"))
	s.file("", "a", renew("g_1"))
	s.after(3 * ttl)
	s.file("", "a", release("alice"))
	s.after(3 * ttl)
	// The group makes it its icon again, just after a sweep has found it unused.
	s.file("", "a", renew("g_1"))
	s.file("", "a", release("g_1"))
	s.after(3 * ttl)
	s.file("", "a", get())
	s.file("", "a", release("g_1"))
	s.expectNoRows()
}

func TestQuotaAndIndex(t *testing.T) {
	s := newStored(t, "m:alice")
	ask := func(code string, q *nodepb.UploadsRequest) *nodepb.Answer {
		t.Helper()
		return s.ask(code, &nodepb.Ask{Body: &nodepb.Ask_Uploads{Uploads: q}})
	}
	add := func(code string, account uint64, id string, size uint64) *nodepb.Fault {
		t.Helper()
		m := &nodepb.UploadsRequest_Add{Id: id, Size: size, Row: &storepb.UploadRow{Name: "name of " + id}}
		return ask(code, &nodepb.UploadsRequest{Account: account, Body: &nodepb.UploadsRequest_Add_{Add: m}}).GetFault()
	}
	find := func(want string, account uint64, m *nodepb.UploadsRequest_Find) {
		t.Helper()
		v := ask("", &nodepb.UploadsRequest{Account: account, Body: &nodepb.UploadsRequest_Find_{Find: m}}).GetUploads()
		if got := fmt.Sprint(v.GetIds(), v.GetEnd()); got != want {
			t.Errorf("found %s, want %s", got, want)
		}
	}
	s.after(20 * time.Hour)
	add("payload_too_large", 1, "a", 1<<20+1)
	add("", 1, "a", 1<<20-limits.MediaMinCharge)
	add("", 1, "b", 1)
	if wait := add("rate_limited", 1, "c", 1).GetRetryAfterMs(); uint64(wait) != millis(4*time.Hour) {
		t.Errorf("retry after %d ms, want the four hours until midnight", wait)
	}
	s.after(4 * time.Hour)
	add("", 1, "c", 1<<20)
	find("[a b] false", 1, &nodepb.UploadsRequest_Find{Limit: 2})
	find("[c] true", 1, &nodepb.UploadsRequest_Find{Limit: 2, After: "b"})
	find("[b] true", 1, &nodepb.UploadsRequest_Find{Limit: 2, Name: "name of b"})

	// The next owner of the name inherits neither the uploads nor the quota.
	find("[] true", 2, &nodepb.UploadsRequest_Find{Limit: 2})
	add("", 2, "d", 1)
	find("[d] true", 2, &nodepb.UploadsRequest_Find{Limit: 2})
	s.after(ttl)
	s.after(24 * time.Hour)
	s.expectNoRows()
}
