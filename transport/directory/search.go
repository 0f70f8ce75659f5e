package directory

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/words"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const (
	searchPage    = 256         // accounts that are read at a time; so few are read for every search
	searchMaxAge  = time.Minute // of a longer list
	searchReading = time.Second // after which a search leaves the remaining pages to the next one
)

// Lister is Directory.List.
type Lister func(ctx context.Context, after string, limit int) ([]*nodepb.UserSummary, bool, *nodepb.Fault)

// Search finds accounts by name, in a copy of the list of all accounts. The searches themselves
// renew the copy, so an idle node reads nothing. It is safe for concurrent use.
type Search struct {
	list Lister

	turn     chan struct{} // its holder owns the fields below
	complete []entry       // never changed in place
	readAt   time.Time     // when the pass that made complete began
	expires  time.Time
	partial  []entry // of the pass that began at begunAt
	begunAt  time.Time
}

type entry struct {
	user   string
	name   words.Name
	banned bool
}

// NewSearch returns a Search.
func NewSearch(list Lister) *Search { return &Search{list: list, turn: make(chan struct{}, 1)} }

// Find returns the first ids that match a query from words.Of. An account may have changed since it was read.
func (s *Search) Find(ctx context.Context, query []string) ([]string, *nodepb.Fault) {
	entries, f := s.entries(ctx)
	var users []string
	for _, e := range entries {
		if e.banned || !e.name.Begins(query) {
			continue
		}
		if users = append(users, e.user); len(users) == limits.DirectoryResults {
			break
		}
	}
	return users, f
}

func (s *Search) entries(ctx context.Context) ([]entry, *nodepb.Fault) {
	asked := time.Now()
	notReady := fault.New(fault.Unavailable, "", "the list of users is being read; try again")
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, notReady
	}
	for done := s.readAt.After(asked) || s.expires.After(asked); !done && time.Since(asked) < searchReading; {
		var f *nodepb.Fault
		if done, f = s.readPage(ctx); f != nil {
			return nil, f
		}
	}
	switch {
	case s.readAt.IsZero():
		return nil, notReady
	case len(s.complete) > limits.DirectoryUsers:
		return nil, fault.New(fault.FailedPrecondition, "", "the directory cannot search more than %d accounts", limits.DirectoryUsers)
	}
	return s.complete, nil
}

// readPage continues the pass, and reports whether that has ended.
func (s *Search) readPage(ctx context.Context) (bool, *nodepb.Fault) {
	after := ""
	if n := len(s.partial); n > 0 {
		after = s.partial[n-1].user
	} else {
		s.begunAt = time.Now()
	}
	users, end, f := s.list(ctx, after, searchPage)
	if f != nil {
		return false, f
	}
	for _, u := range users {
		s.partial = append(s.partial, entry{u.GetUser(), words.NameOf(u.GetUser(), u.GetName()), u.GetBanned()})
	}
	if !end && len(s.partial) <= limits.DirectoryUsers {
		return false, nil
	}
	slices.SortFunc(s.partial, func(a, b entry) int { return cmp.Compare(a.name, b.name) })
	s.complete, s.readAt, s.partial = s.partial, s.begunAt, nil
	if len(s.complete) > searchPage {
		s.expires = time.Now().Add(searchMaxAge)
	}
	return true, nil
}
