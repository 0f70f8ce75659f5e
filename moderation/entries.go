package moderation

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The values of Entry.By.
const (
	ByOperator = "operator"
	ByAPIKey   = "api-key"
	ByCluster  = "cluster" // these entries share the operators' journal
)

// Entry is one call, or one event of the cluster, in the audit log.
type Entry struct {
	ID   string    `json:"id"`
	Time time.Time `json:"time"`
	By   string    `json:"by"`
	// Credential is an API key's id. For an operator it is admin-token, or none.
	Credential string `json:"credential,omitempty"`
	KeyName    string `json:"keyName,omitempty"`
	From       string `json:"from,omitempty"`
	Node       string `json:"node"`
	// Action is the route's pattern, and Target holds its ids.
	Action  string            `json:"action"`
	Target  map[string]string `json:"target,omitempty"`
	Outcome string            `json:"outcome"`
	Status  int               `json:"status,omitempty"`
}

// EntryPage lists entries, newest first.
type EntryPage struct {
	Entries []Entry `json:"entries"`
	Next    string  `json:"next"`
	End     bool    `json:"end"`
}

var journalOf = map[string]string{ByOperator: ident.OperatorJournal, ByAPIKey: ident.APIKeyJournal}

// isAbout reports whether an entry names a user in any case, as what a call changed or read, or as the one for whom a key acted.
func (e Entry) isAbout(user string) bool {
	named := append(strings.Fields(e.Target["users"]), e.Target["user"], e.Target["as"], e.Target["conversation"])
	if strings.Contains(e.Action, "/users/{id}") { // elsewhere the id is that of a file, a key or a report
		named = append(named, e.Target["id"])
	}
	return slices.ContainsFunc(named, func(name string) bool { return strings.EqualFold(name, user) })
}

// Entries returns the page of the audit log that a URL's query asks for.
func (j Journals) Entries(ctx context.Context, query string) (EntryPage, *nodepb.Fault) {
	q, f := readQuery(query, "by", []string{ByOperator, ByAPIKey}, "user")
	out := EntryPage{Entries: []Entry{}, Next: q.after}
	switch {
	case f != nil:
		return out, f
	case !q.values.Has("user"):
		f = j.merge(ctx, q, q.limit, func(Entry) bool { return true }, &out)
		return out, f
	}

	user := strings.ReplaceAll(q.values.Get("user"), " ", "+") // an unescaped plus sign; ids have no spaces
	user = strings.TrimPrefix(user, "user:")
	if err := ident.CheckUser(user); err != nil {
		return out, fault.New(fault.InvalidArgument, "", "user: %v", err)
	}

	// The journals have no index of users. So a page ends early if its entries are far apart.
	for range limits.AuditSearchPages {
		f = j.merge(ctx, q, limits.JournalPage, func(e Entry) bool { return e.isAbout(user) }, &out)
		if f != nil || out.End || len(out.Entries) == int(q.limit) {
			break
		}
	}
	return out, f
}

// merge reads up to so many records of each journal from out.Next on, which has a position in each. It
// adds the wanted ones to out, newest first, until that is full or one journal would have to be read again.
func (j Journals) merge(ctx context.Context, q pageQuery, records uint32, wanted func(Entry) bool, out *EntryPage) (f *nodepb.Fault) {
	var after [2]string
	var pages [2]*nodepb.JournalPage
	after[0], after[1], _ = strings.Cut(out.Next, ".")
	for i, by := range []string{ByOperator, ByAPIKey} {
		if f == nil && (q.choice == "" || q.choice == by) {
			pages[i], f = j.list(ctx, journalOf[by], after[i], &nodepb.JournalRequest_List{Limit: records})
		}
	}

	for {
		a, b := pages[0].GetRecords(), pages[1].GetRecords()
		cut := len(a) == 0 && pages[0].GetMore() || len(b) == 0 && pages[1].GetMore()
		if out.End = !cut && len(a)+len(b) == 0; out.End || cut || len(out.Entries) == int(q.limit) {
			out.Next = after[0] + "." + after[1]
			return f
		}
		i := 0
		if len(a) == 0 || len(b) > 0 && b[0].GetCreated() > a[0].GetCreated() {
			i = 1
		}
		var e Entry
		r := pages[i].GetRecords()[0]
		_ = json.Unmarshal(r.GetBody(), &e) // Audit has encoded it
		if wanted(e) {
			out.Entries = append(out.Entries, e)
		}
		after[i], pages[i].Records = strconv.FormatUint(r.GetNumber(), 10), pages[i].GetRecords()[1:]
	}
}
