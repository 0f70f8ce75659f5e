package moderation

import (
	"context"
	"slices"
	"strconv"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// storedLog has the entries of each journal, oldest first. Its pages are short, as those of large entries are.
type storedLog map[string][]Entry

func (s storedLog) Ask(_ context.Context, ask *nodepb.Ask) (*nodepb.Answer, error) {
	list, page := ask.GetJournal().GetList(), &nodepb.JournalPage{}
	for i, e := range slices.Backward(s[ask.GetUser()]) {
		r := e.record()
		r.Number = uint64(i + 1)
		r.Created, _ = strconv.ParseUint(e.ID, 10, 64)
		if list.GetBefore() != 0 && r.GetNumber() >= list.GetBefore() {
			continue
		}
		if page.More = len(page.GetRecords()) == min(3, int(list.GetLimit())); page.GetMore() {
			break
		}
		page.Records = append(page.Records, r)
	}
	return &nodepb.Answer{Body: &nodepb.Answer_Journal{Journal: page}}, nil
}

// The pages of one user's entries skip and repeat nothing, however far apart the entries are.
func TestEntriesAboutAUser(t *testing.T) {
	log, count := storedLog{}, 0
	add := func(by, action, name, value string) string {
		count++
		e := Entry{ID: strconv.Itoa(count), Action: action, Target: map[string]string{name: value}}
		log[journalOf[by]] = append(log[journalOf[by]], e)
		return e.ID
	}
	want := []string{add(ByOperator, "PUT /v1/users/{id}/ban", "id", "+49")}
	for range 4 * limits.AuditSearchPages {
		add(ByAPIKey, "PUT /v1/server/users/{id}", "id", "+491")
	}
	add(ByOperator, "DELETE /v1/keys/{id}", "id", "+49")
	want = append(want,
		add(ByAPIKey, "POST /v1/server/groups", "as", "+49"),
		add(ByOperator, "POST /v1/users:bulk", "users", "ann +49"),
		add(ByAPIKey, "PUT /v1/server/groups/{group}/members/{user}", "user", "+49"),
		add(ByAPIKey, "GET /v1/server/users/{id}/conversations/{conversation}/messages", "conversation", "+49"),
	)
	slices.Reverse(want)

	j := Journals{log}
	var got []string
	for page := (EntryPage{}); !page.End; {
		var f *nodepb.Fault
		if page, f = j.Entries(t.Context(), "user=+49&limit=2&after="+page.Next); f != nil || len(page.Entries) > 2 {
			t.Fatalf("%v, %v", page, f)
		}
		for _, e := range page.Entries {
			got = append(got, e.ID)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}

	id := add(ByOperator, "PUT /v1/users/{id}/ban", "id", "Marta")
	if page, _ := j.Entries(t.Context(), "user=marta&limit=1"); len(page.Entries) != 1 || page.Entries[0].ID != id {
		t.Errorf("a name in another case finds %v", page.Entries)
	}

	for _, query := range []string{"user=", "user=a/b", "user=a&user=b"} {
		if _, f := j.Entries(t.Context(), query); f == nil {
			t.Errorf("%s is not refused", query)
		}
	}
}
