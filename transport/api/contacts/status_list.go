package contacts

import (
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/rules"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

type statusView struct {
	ID        string    `json:"id"`
	User      string    `json:"user"`
	Kind      string    `json:"kind"`
	Payload   []byte    `json:"payload"`
	Time      uint64    `json:"time,string"`
	ExpiresAt time.Time `json:"expiresAt"`
}

func statusExpiry(at uint64) time.Time { return rest.FromMillis(at >> 16).Add(limits.StatusLife) }

// statusSource is one author's share of a page of posts.
type statusSource struct {
	author      *storepb.Contact
	after, upTo uint64 // see nodepb.ReadStatuses
	posts       []*nodepb.StatusPost
}

// listStatuses: GET /v1/statuses, ordered by author and then by time. It first asks the authors
// for the sizes of their posts, and then for the payloads that fit the page.
func listStatuses(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	var after statusID
	limit := uint32(rest.ListDefault)
	if f := rest.ReadQuery(c.R.URL, rest.Parameters{
		"limit": rest.LimitParameter(&limit, limits.PageEntries),
		"after": func(name, value string) (f *nodepb.Fault) {
			if value != "" {
				after, f = parseStatusID(name, value)
			}
			return f
		},
	}); f != nil {
		return rest.Reply{}, f
	}
	sources, end, f := statusSources(c, after)
	if f != nil {
		return rest.Reply{}, f
	}
	read := func(i int) *nodepb.Fault { return readStatuses(c, &sources[i]) }
	if f := c.ForEach(len(sources), read); f != nil {
		return rest.Reply{}, f
	}
	next, whole := fillStatusPage(sources, after, int(limit))
	sources = slices.DeleteFunc(sources, func(s statusSource) bool { return s.upTo == 0 })
	if f := c.InParallel(len(sources), read); f != nil {
		return rest.Reply{}, f
	}
	views := []statusView{}
	for _, s := range sources {
		for _, p := range s.posts {
			id := statusID{s.author.GetUser(), p.GetTime()}
			views = append(views, statusView{id.String(), id.user, clientpb.Kind(p.GetKind()).String(), p.GetPayload(), id.time, statusExpiry(id.time)})
		}
	}
	return rest.Object(http.StatusOK, map[string]any{"statuses": views, "next": next.String(), "end": end && whole})
}

// statusSources returns the next authors among the caller and its contacts, and whether
// they are the last.
func statusSources(c *rest.Call, after statusID) (sources []statusSource, end bool, f *nodepb.Fault) {
	if _, f := c.Linked(); f != nil {
		return nil, false, f
	}
	// The list begins just before the cursor's author, whose later posts are still due. No id has the byte 0x7f.
	list := &nodepb.ListContacts{Limit: limits.StatusAuthors, Unblocked: true}
	if n := len(after.user); n > 0 {
		list.After = after.user[:n-1] + string(rune(after.user[n-1]-1)) + "\x7f"
	}
	page, f := ownContacts(c, list)
	if f != nil {
		return nil, false, f
	}
	authors, own := slices.Clone(page.GetContacts()), c.Caller.User
	i, _ := slices.BinarySearchFunc(authors, own, func(c *storepb.Contact, user string) int { return strings.Compare(c.GetUser(), user) })
	if own >= after.user && (i < len(authors) || page.GetEnd()) {
		authors = slices.Insert(authors, i, &storepb.Contact{User: own, Generation: c.Generation})
	}
	for _, author := range authors {
		s := statusSource{author: author}
		if author.GetUser() == after.user {
			s.after = after.time
		}
		sources = append(sources, s)
	}
	return sources, page.GetEnd(), nil
}

func readStatuses(c *rest.Call, s *statusSource) *nodepb.Fault {
	answer, f := c.Ask(rest.Reads, &nodepb.Ask{User: s.author.GetUser(), Asker: c.Caller.User, Body: &nodepb.Ask_ReadStatuses{
		ReadStatuses: &nodepb.ReadStatuses{Generation: s.author.GetGeneration(), After: s.after, UpTo: s.upTo},
	}})
	if fault.IsQuarantined(f) {
		s.posts = nil
		return nil
	}

	s.posts = answer.GetStatuses().GetPosts()
	if len(s.posts) > 0 && s.upTo == 0 {
		if f = c.Check(rules.GetPost, s.author.GetUser()); rest.HasCode(f, fault.PermissionDenied) {
			s.posts, f = nil, nil
		}
	}
	return f
}

// fillStatusPage sets upTo of the sources with posts in the page. It returns the cursor
// after the page, which starts out as next, and whether all posts fit.
func fillStatusPage(sources []statusSource, next statusID, limit int) (_ statusID, whole bool) {
	bytes := 0
	for i := range sources {
		s := &sources[i]
		for _, p := range s.posts {
			if limit, bytes = limit-1, bytes+int(p.GetSize()); limit < 0 || bytes > limits.StatusPage {
				return next, false
			}
			s.upTo, next = p.GetTime(), statusID{s.author.GetUser(), p.GetTime()}
		}
		next = statusID{s.author.GetUser(), math.MaxUint64}
	}
	return next, true
}
