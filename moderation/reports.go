package moderation

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const notice = "The messages are copies that the reporter supplied. They are not proof of what was sent, or by whom, unless they match the server's copy."

// Report is one user's complaint about another. ID, Notice and the times are not stored in it.
type Report struct {
	ID           string       `json:"id,omitempty"`
	CreatedAt    time.Time    `json:"createdAt,omitzero"`
	ResolvedAt   time.Time    `json:"resolvedAt,omitzero"`
	Reporter     string       `json:"reporter"`
	User         string       `json:"user"`
	Reason       string       `json:"reason"`
	Conversation Conversation `json:"conversation,omitzero"`
	Messages     []Message    `json:"messages"`
	Notice       string       `json:"notice,omitempty"`
}

// Conversation names a user or a group.
type Conversation struct {
	User  string `json:"user,omitempty"`
	Group string `json:"group,omitempty"`
}

// Message is the reporter's copy of a message.
type Message struct {
	ID      string `json:"id"`
	Kind    string `json:"kind"`
	Payload []byte `json:"payload,omitempty"`
	// Matches says whether the server's copy was the same when the report was made. It is nil if the server had no plaintext.
	Matches *bool `json:"matches,omitempty"`
}

// ReportPage lists reports, newest first.
type ReportPage struct {
	Reports []Report `json:"reports"`
	Next    string   `json:"next"`
	End     bool     `json:"end"`
}

func reportID(r *storepb.JournalRecord) string {
	return fmt.Sprintf("%d-%s", r.GetNumber(), r.GetKey())
}

// ReportOf decodes a stored report.
func ReportOf(r *storepb.JournalRecord) Report {
	out := Report{ID: reportID(r), CreatedAt: time.UnixMilli(int64(r.GetCreated())).UTC(), Notice: notice}
	if r.GetResolved() != 0 {
		out.ResolvedAt = time.UnixMilli(int64(r.GetResolved())).UTC()
	}
	_ = json.Unmarshal(r.GetBody(), &out) // AddReport has encoded it
	return out
}

// AddReport stores a report and returns its id, which a retry gets too. The generation is the reporter's.
func (j Journals) AddReport(ctx context.Context, r Report, generation uint32) (string, *nodepb.Fault) {
	m := &storepb.JournalRecord{Owner: fmt.Sprintf("%s %d", r.Reporter, generation)}
	m.Body, _ = json.Marshal(r) // strings and bytes always encode
	m.Key = fmt.Sprintf("%.12x", sha256.Sum256(append([]byte(m.GetOwner()), m.GetBody()...)))

	// The key leaves the verdicts out, because a retry may find that the messages have gone.
	r.Messages = j.withVerdicts(ctx, r)
	m.Body, _ = json.Marshal(r)
	page, f := j.ask(ctx, ident.ReportJournal, &nodepb.JournalRequest{Report: m})
	if f != nil {
		return "", f
	}
	return reportID(page.GetRecords()[0]), nil
}

// Reports returns the page that a URL's query asks for.
func (j Journals) Reports(ctx context.Context, query string) (ReportPage, *nodepb.Fault) {
	q, f := readQuery(query, "state", []string{"open", "resolved"})
	if f != nil {
		return ReportPage{}, f
	}
	page, f := j.list(ctx, ident.ReportJournal, q.after, &nodepb.JournalRequest_List{Limit: q.limit, Resolved: q.choice == "resolved"})
	out := ReportPage{Reports: []Report{}, Next: q.after, End: !page.GetMore()}
	for _, r := range page.GetRecords() {
		out.Reports, out.Next = append(out.Reports, ReportOf(r)), strconv.FormatUint(r.GetNumber(), 10)
	}
	return out, f
}

// Resolve closes a report, and returns the reported user. It is safe to repeat.
func (j Journals) Resolve(ctx context.Context, id string) (user string, _ *nodepb.Fault) {
	digits, key, _ := strings.Cut(strings.ToValidUTF8(id, "?"), "-")
	number, _ := strconv.ParseUint(digits, 10, 64) // the journal finds no report for a malformed id
	page, f := j.ask(ctx, ident.ReportJournal, &nodepb.JournalRequest{Resolve: &storepb.JournalRecord{Number: number, Key: key}})
	if len(page.GetRecords()) > 0 {
		user = ReportOf(page.GetRecords()[0]).User
	}
	return user, f
}
