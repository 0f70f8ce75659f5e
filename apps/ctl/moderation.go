package ctl

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/transport/admin"
)

// report runs `report` with the words that follow it.
func (c *call) report(ctx context.Context, words []string) error {
	switch line := strings.Join(words, " "); {
	case line == "list", line == "", line == "list open":
		return c.listReports(ctx, "open")
	case line == "list resolved":
		return c.listReports(ctx, "resolved")
	case len(words) != 2 || words[0] != "resolve":
		return fmt.Errorf("%w: use report list [resolved] or report resolve ID", ErrUsage)
	}
	id := plaintext.Trim(words[1])
	if err := c.ask(ctx, http.MethodPost, "/v1/reports/"+url.PathEscape(id)+"/resolve", nil); err != nil {
		return err
	}
	if c.json {
		return c.print(map[string]string{"resolved": id})
	}
	fmt.Fprintf(c.out, "Resolved report %s.\n", id)
	return nil
}

// nextPage is the query for the page that follows so many records.
func (c *call) nextPage(after string, have int) string {
	return fmt.Sprintf("?after=%s&limit=%d", url.QueryEscape(after), min(c.limit-have, limits.JournalPage))
}

func (c *call) listReports(ctx context.Context, state string) error {
	all := admin.ReportPage{Reports: []admin.Report{}}
	for !all.End && len(all.Reports) < c.limit {
		var page admin.ReportPage
		if err := c.ask(ctx, http.MethodGet, "/v1/reports"+c.nextPage(all.Next, len(all.Reports))+"&state="+state, &page); err != nil {
			return err
		}
		all.Reports, all.Next, all.End = append(all.Reports, page.Reports...), page.Next, page.End
	}
	if c.json {
		return c.printEscaped(all)
	}
	for _, r := range all.Reports {
		fmt.Fprintf(c.out, "%s  %s  %s reports %s\n  Reason: %s\n", r.ID, r.CreatedAt.Format(time.RFC3339), r.Reporter, r.User, shown(r.Reason))
		if in := cmp.Or(r.Conversation.Group, r.Conversation.User); in != "" {
			fmt.Fprintf(c.out, "  Conversation: %s\n", in)
		}
		if len(r.Messages) > 0 {
			fmt.Fprintf(c.out, "  %s\n", r.Notice)
		}
		for _, m := range r.Messages {
			fmt.Fprintf(c.out, "    %s  %s  %s  %s\n", m.ID, m.Kind, verdict(m.Matches), shown(string(m.Payload)))
		}
	}
	if len(all.Reports) == 0 {
		fmt.Fprintf(c.out, "There are no %s reports.\n", state)
	} else if !all.End {
		fmt.Fprintln(c.out, "There are older reports; raise --limit to see them.")
	}
	return nil
}

// verdict precedes the quote, so that a reporter's text cannot pose as one.
func verdict(matches *bool) string {
	switch {
	case matches == nil:
		return "[not checked]"
	case *matches:
		return "[matches the server's copy]"
	}
	return "[differs from the server's copy]"
}

// audit runs `audit` with the words that follow it.
func (c *call) audit(ctx context.Context, words []string) error {
	filter, ok := map[string]string{"": "", "list": "", "operator": "&by=operator", "api-key": "&by=api-key"}[strings.Join(words, " ")]
	if !ok {
		return fmt.Errorf("%w: use audit, audit operator or audit api-key", ErrUsage)
	}
	if c.about != nil {
		filter += "&user=" + url.QueryEscape(*c.about)
	}
	all := admin.AuditPage{Entries: []admin.AuditEntry{}}
	for !all.End && len(all.Entries) < c.limit {
		var page admin.AuditPage
		if err := c.ask(ctx, http.MethodGet, "/v1/audit"+c.nextPage(all.Next, len(all.Entries))+filter, &page); err != nil {
			return err
		}
		all.Entries, all.Next, all.End = append(all.Entries, page.Entries...), page.Next, page.End
	}
	if c.json {
		return c.printEscaped(all)
	}
	table(c.out, func(w io.Writer) {
		fmt.Fprintln(w, "TIME\tBY\tCREDENTIAL\tFROM\tOUTCOME\tACTION")
		for _, e := range all.Entries {
			fmt.Fprintf(w, "%s\t%s\t%s %s\t%s\t%s\t%s", e.Time.Format(time.RFC3339), e.By, e.Credential, shown(e.KeyName), shown(e.From), e.Outcome, e.Action)
			for _, name := range slices.Sorted(maps.Keys(e.Target)) {
				fmt.Fprintf(w, " %s=%s", name, shown(e.Target[name]))
			}
			fmt.Fprintln(w)
		}
	})
	if !all.End {
		fmt.Fprintln(c.out, "There are older entries; raise --limit to see them.")
	}
	return nil
}
