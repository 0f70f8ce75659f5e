package user

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const dayMillis = uint64(24 * time.Hour / time.Millisecond)

// contactWorld has Bob, with one device and these contacts.
func contactWorld(t *testing.T, contacts ...string) *world {
	w := newWorld(t.Fatalf)
	w.registerSpelling("bob")
	w.request(0, &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}})
	for _, user := range contacts {
		w.setContact(user, true)
	}
	return w
}

// cold gives Bob a request right after an activation, so that a row that was not read panics.
func (w *world) cold(asker string, generation uint32, ask *nodepb.Ask) *nodepb.Answer {
	w.done()
	w.reload("bob", nil)
	ask.Asker, ask.Device, ask.Generation = asker, 1, generation
	return w.submit("bob", ask)
}

func (w *world) setContact(user string, listed bool) *nodepb.Fault {
	return w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetContact{SetContact: &nodepb.SetContact{User: user, Listed: listed}}})
}

func (w *world) postStatus(row *storepb.StatusRow, text string) *nodepb.Answer {
	return w.cold("bob", 0, &nodepb.Ask{Body: &nodepb.Ask_PostStatus{PostStatus: &nodepb.PostStatus{Row: row, Payload: []byte(text)}}})
}

func (w *world) expectStatuses(asker string, generation uint32, want ...string) {
	var got []string
	read := &nodepb.Ask{Body: &nodepb.Ask_ReadStatuses{ReadStatuses: &nodepb.ReadStatuses{UpTo: 1 << 63}}}
	for _, p := range w.cold(asker, generation, read).GetStatuses().GetPosts() {
		got = append(got, string(p.GetPayload()))
	}
	if !slices.Equal(got, want) {
		w.fail("%s sees %q, want %q", asker, got, want)
	}
}

func viewRequest(at uint64) *nodepb.Ask {
	return &nodepb.Ask{Body: &nodepb.Ask_ViewStatus{ViewStatus: &nodepb.ViewStatus{Time: at}}}
}

// Adding an id as a contact must not make its first lookup free, on any day.
func TestContactsCountOnce(t *testing.T) {
	w := homeFrom(t, "contact").world
	w.setContact("before", true)
	w.setContact("new", true)
	w.cold("bob", 0, &nodepb.Ask{Body: &nodepb.Ask_ChargeLookup{ChargeLookup: &nodepb.ChargeLookup{Users: []string{"before", "after"}}}})
	w.setContact("after", true)
	w.now += dayMillis
	find := &nodepb.FindStrangers{Users: []string{"released", "before", "after", "new", "other"}}
	list := w.cold("bob", 0, &nodepb.Ask{Body: &nodepb.Ask_FindStrangers{FindStrangers: find}}).GetContacts()
	if len(list.GetContacts()) != 1 || !slices.Equal(list.GetUncounted(), []string{"new"}) {
		t.Errorf("got %v", list)
	}
}

// A long contact list must not make messages, or requests about other things, read more.
func TestContactsAreReadSingly(t *testing.T) {
	w := contactWorld(t, "u1", "u2", "u3")
	w.postStatus(&storepb.StatusRow{}, "hello")
	for _, in := range []actor.Input{
		&nodepb.Send{Origin: &nodepb.Origin{User: "u2", Generation: 1}, Id: messageID("a")},
		&nodepb.Ask{Asker: "u2", Generation: 1, Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}},
	} {
		w.reload("bob", nil)
		s := w.state("bob")
		rows := w.rowsOf("bob")
		err := cmp.Or(s.Prepare(in, rows), s.Step(actor.Context{Now: w.now, Level: w.level, Rows: rows}, in).Err)
		if err != nil || !s.rows.Knows(table.Contacts, "u2") || s.rows.Knows(table.Contacts, "u1") || s.rows.InMemory(table.Statuses).Len() != 0 {
			t.Errorf("%v read %v: %v", in, s.rows.InMemory(table.Contacts), err)
		}
	}
}

// fakeContacts puts numbered contacts into Bob's memory only, which is quick.
func (w *world) fakeContacts(n int) {
	w.unchecked = true
	for i := range n {
		w.state("bob").rows.Keep(table.Contacts, fmt.Sprint(i), nil)
	}
}

func TestContactLimit(t *testing.T) {
	w := contactWorld(t)
	w.fakeContacts(limits.Contacts - 1)
	if f := w.setContact("last", true); f != nil {
		t.Errorf("within the limit: %v", f)
	}
	if f := w.setContact("more", true); f.GetCode() != string(fault.FailedPrecondition) {
		t.Errorf("past the limit: %v", f)
	}
	if f := w.setContact("7", true); f != nil {
		t.Errorf("a repeat at the limit: %v", f)
	}
}

func TestLookupLimitIsPerDay(t *testing.T) {
	w := contactWorld(t)
	w.now += 5 * dayMillis
	expect := func(ids uint32, retryAfter uint64) {
		t.Helper()
		f := w.cold("bob", 0, &nodepb.Ask{Body: &nodepb.Ask_ChargeLookup{ChargeLookup: &nodepb.ChargeLookup{Ids: ids}}}).GetFault()
		if uint64(f.GetRetryAfterMs()) != retryAfter || (f == nil) != (retryAfter == 0) {
			t.Fatalf("%d ids: %v, want a retry after %d ms", ids, f, retryAfter)
		}
	}
	expect(limits.LookupIDs-1, 0)
	expect(2, dayMillis-epoch)
	expect(1, 0) // the refused call counted nothing
	w.now += dayMillis - epoch
	expect(limits.LookupIDs, 0)
	w.now-- // another leader, whose clock is behind
	expect(1, dayMillis+1)
}

// A second device repeats the first one's lookup. The row that allows it must not outlive the next day.
// Release 0.2 stored only the count.
func TestOnlyNewIDsCount(t *testing.T) {
	for want, w := range map[uint32]*world{3: contactWorld(t), 2 + 3: homeFrom(t, "contact").world} {
		for _, users := range [][]string{{"a", "b"}, {"b", "c"}} {
			w.cold("bob", 0, &nodepb.Ask{Body: &nodepb.Ask_ChargeLookup{ChargeLookup: &nodepb.ChargeLookup{Ids: 2, Users: users}}})
		}
		w.done()
		if got := w.state("bob").account.GetLookedUp(); got != want || !slices.Contains(w.featureKeys(), "L") {
			t.Errorf("%d ids are counted, want %d, with the rows %q", got, want, w.featureKeys())
		}
		w.clock(48 * time.Hour)
		if w.done(); slices.Contains(w.featureKeys(), "L") {
			t.Errorf("the rows %q are kept", w.featureKeys())
		}
	}
}

func TestStatusAudience(t *testing.T) {
	w := contactWorld(t, "alice", "carol", "dave")
	w.postStatus(&storepb.StatusRow{}, "all")
	w.postStatus(&storepb.StatusRow{Only: []*storepb.Contact{{User: "alice"}, {User: "eve"}}}, "only")
	w.postStatus(&storepb.StatusRow{Except: []string{"aLice"}}, "except")
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: "dave", Blocked: true}}})
	w.expectStatuses("bob", 0, "all", "only", "except")
	w.expectStatuses("alice", 0, "all", "only")
	w.expectStatuses("carol", 0, "all", "except")
	w.expectStatuses("dave", 0)
	w.expectStatuses("eve", 0)
	w.setContact("carol", false)
	w.expectStatuses("carol", 0)

	// The next owner of a name is a stranger. Once it is added, it is still not the one that was chosen.
	w.expectStatuses("alice", 1)
	w.request(1, &nodepb.Ask{Body: &nodepb.Ask_SetContact{SetContact: &nodepb.SetContact{User: "alice", Listed: true, Generation: 1}}})
	w.expectStatuses("alice", 1, "all")

	w.submit("bob", &nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Banned{Banned: true}}}})
	w.expectStatuses("alice", 1)
}

func TestStatusLimitsAndExpiry(t *testing.T) {
	w := contactWorld(t, "alice")
	first := w.postStatus(&storepb.StatusRow{}, "first").GetStatuses().GetPosts()[0].GetTime()
	w.cold("alice", 0, viewRequest(first))
	w.clock(time.Hour)
	for range limits.Statuses - 1 {
		w.postStatus(&storepb.StatusRow{Except: []string{"alice"}}, "later")
	}
	if f := w.postStatus(&storepb.StatusRow{}, "more").GetFault(); f.GetCode() != string(fault.FailedPrecondition) {
		t.Errorf("past the limit: %v", f)
	}
	w.clock(limits.StatusLife - time.Hour - time.Millisecond)
	w.expectStatuses("alice", 0, "first")
	w.clock(time.Millisecond)
	w.expectStatuses("alice", 0)
	if f := w.postStatus(&storepb.StatusRow{}, "more").GetFault(); f != nil {
		t.Errorf("after an expiry: %v", f)
	}
	w.reload("bob", nil)
	w.clock(limits.StatusLife)
	if w.done(); !slices.Equal(w.featureKeys(), []string{"palice"}) {
		t.Errorf("rows after the expiry: %q", w.featureKeys())
	}
}

func TestViewersAreBounded(t *testing.T) {
	w := contactWorld(t)
	at := w.postStatus(&storepb.StatusRow{}, "hello").GetStatuses().GetPosts()[0].GetTime()
	w.fakeContacts(limits.StatusViewers + 1)
	for i := range limits.StatusViewers + 1 {
		view := viewRequest(at)
		view.Asker = fmt.Sprint(i)
		if f := w.submit("bob", view).GetFault(); f != nil {
			t.Fatal(f)
		}
	}
	list := w.cold("bob", 0, &nodepb.Ask{Body: &nodepb.Ask_ManageStatus{ManageStatus: &nodepb.ManageStatus{Time: at}}})
	if n := len(list.GetContacts().GetContacts()); n != limits.StatusViewers {
		t.Errorf("%d viewers", n)
	}
}

func TestContactsAndPostsGoWithTheAccount(t *testing.T) {
	for _, deletion := range []*nodepb.Ask{
		{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}},
		{Body: &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}}}},
	} {
		w := contactWorld(t, "alice")
		w.cold("alice", 0, viewRequest(w.postStatus(&storepb.StatusRow{}, "hello").GetStatuses().GetPosts()[0].GetTime()))
		before := w.featureKeys()
		if w.cold("bob", 0, deletion); len(before) != 4 || len(w.featureKeys()) > 0 {
			t.Errorf("of the rows %q, %q outlive the account", before, w.featureKeys())
		}
	}
}
