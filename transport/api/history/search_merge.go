package history

import (
	"cmp"
	"math"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// searchWidth is how many conversations a search reads at once with full effort. More would delay the reads that deliveries need.
const searchWidth = 16

// place orders the messages of all conversations.
type place struct {
	Time         uint64 `json:"t"`
	Conversation string `json:"c"`
	Position     uint64 `json:"p"`
}

var newest = place{Time: math.MaxUint64}

func (p place) compare(q place) int {
	return cmp.Or(cmp.Compare(p.Time, q.Time), cmp.Compare(p.Conversation, q.Conversation), cmp.Compare(p.Position, q.Position))
}

type hit struct {
	place
	entry *storepb.Entry
}

// chat is a conversation that has not been searched below a place.
type chat struct {
	name  string
	below place
	asked bool
	found *nodepb.SearchResult // in the current round
}

// search merges conversations by time. Each round reads on in those that are least far back. A hit
// is shown only when all have passed it, so one place is enough for a cursor.
type search struct {
	call   *rest.Call
	words  []string
	only   string // a conversation, or empty for all
	limit  uint32
	cursor searchCursor

	account   uint64
	meant     string  // only, in the case of its account
	encrypted bool    // only is an encrypted group
	open      []*chat // newest first
	hits      []hit   // newest first, and at most one more than limit
}

func (s *search) run() *nodepb.Fault {
	if f := s.listChats(); f != nil {
		return f
	}
	if f := s.call.Charge(len(s.open) / searchWidth); f != nil {
		return f
	}
	share := min(limits.SearchStep, limits.SearchEffort/2/max(1, len(s.open)))
	for spent, paid := 0, searchWeight; ; {
		slices.SortFunc(s.open, func(a, b *chat) int { return b.below.compare(a.below) })
		if len(s.open) == 0 || len(s.hits) > int(s.limit) && s.passed(s.hits[s.limit-1]) {
			return nil
		}
		// A call must move the cursor, which takes at most one request for each conversation.
		if first := s.open[0]; first.asked || first.below != s.cursor.place {
			owed := max(0, spent/limits.SearchStep-paid)
			if paid += owed; spent >= limits.SearchEffort || s.call.Charge(owed) != nil {
				return nil
			}
		}
		effort, f := s.round(share)
		if spent += effort; f != nil {
			return f
		}
	}
}

func (s *search) listChats() *nodepb.Fault {
	list, f := ListChats(s.call, s.cursor.After)
	if s.account = list.GetAccount(); f != nil {
		return f
	}
	at, direct := &s.cursor, list.GetDirect()
	if s.only != "" {
		if s.meant = s.only; !slices.ContainsFunc(direct, func(d *nodepb.ChatList_Direct) bool { return d.GetPeer() == s.only }) {
			s.meant = meantChat(s.call, s.only)
		}
		s.open = []*chat{{name: s.meant, below: at.place}}
		return s.checkGroup()
	}
	if list.GetMore() && at.place == newest {
		at.Until = direct[len(direct)-1].GetPeer()
	}
	covered := func(d *nodepb.ChatList_Direct) bool { return at.Until == "" || d.GetPeer() <= at.Until }
	if list.GetMore() && at.place != newest && covered(direct[len(direct)-1]) { // new chats may have pushed some off the list
		pushed, f := ListChats(s.call, direct[len(direct)-1].GetPeer())
		if direct = slices.Concat(direct, pushed.GetDirect()); f != nil {
			return f
		}
	}
	for _, id := range list.GetGroups() {
		s.open = append(s.open, &chat{name: id, below: at.place})
	}
	for _, d := range direct {
		if covered(d) {
			s.open = append(s.open, &chat{name: d.GetPeer(), below: slices.MinFunc([]place{at.place, {Time: d.GetNewest() + 1}}, place.compare)})
		}
	}
	return nil
}

// checkGroup refuses a search of one channel, because an empty page would say that no post has the words.
func (s *search) checkGroup() *nodepb.Fault {
	if !frames.IsGroup(s.only) {
		return nil
	}
	q := s.call.GroupRequest(s.only, s.account, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}})
	view, f := rest.AskFor(s.call, rest.Reads, q, (*nodepb.Answer).GetGroup)
	if view.GetChannel() {
		return rest.Invalid("conversation", "is a channel, and channels cannot be searched; read its pages instead")
	}
	s.encrypted = view.GetEncrypted()
	return f
}

// isEncrypted reports whether the one conversation of a search is encrypted. A direct chat has no
// such setting, so its last message decides.
func (s *search) isEncrypted() (bool, *nodepb.Fault) {
	if s.only == "" || frames.IsGroup(s.only) {
		return s.encrypted, nil
	}
	chat := &nodepb.ConversationSummary{Peer: s.meant}
	f := directLast(s.call, []*nodepb.ConversationSummary{chat})
	return chat.GetLast().GetMessage().GetKind() == uint32(clientpb.Kind_ENCRYPTED), f
}

// round reads on in the first open conversations. share is the effort for one that has not been read yet.
func (s *search) round(share int) (effort int, f *nodepb.Fault) {
	turn := s.turn(share)
	s.call.ResetDeadline(limits.AnswerTimeout)
	if f := s.call.InParallel(len(turn), func(i int) *nodepb.Fault { return s.read(turn[i], share) }); f != nil {
		return 0, f
	}
	for _, c := range turn {
		for _, h := range c.found.GetHits() {
			s.hits = append(s.hits, hit{place{h.GetTime(), c.name, h.GetPosition()}, h.GetEntry()})
		}
		effort += 1 + int(c.found.GetEffort())
		c.below, c.asked, c.found = place{c.found.GetReached().GetTime(), c.name, c.found.GetReached().GetPosition()}, true, nil
	}
	s.open = slices.DeleteFunc(s.open, func(c *chat) bool { return c.asked && c.below.Position == 0 })
	slices.SortFunc(s.hits, func(a, b hit) int { return b.compare(a.place) })
	s.hits = s.hits[:min(len(s.hits), int(s.limit)+1)]
	return effort, nil
}

// turn returns the conversations of the next round. Their effort is bounded, so many small shares
// take no more rounds than a few large ones.
func (s *search) turn(share int) []*chat {
	left := searchWidth * limits.SearchStep
	for i, c := range s.open {
		if left -= c.effort(share); left < 0 || i == limits.PageEntries {
			return s.open[:i]
		}
	}
	return s.open
}

func (c *chat) effort(share int) int {
	if c.asked {
		return limits.SearchStep
	}
	return share
}

func (s *search) read(c *chat, share int) *nodepb.Fault {
	effort := c.effort(share)
	m := &nodepb.ReadHistory{Conversation: c.name, Limit: s.limit + 1, Search: &nodepb.Search{Words: s.words, Latest: c.below.Time, Effort: uint32(effort)}}
	if c.name == c.below.Conversation {
		m.Before = &nodepb.HistoryCursor{Position: c.below.Position}
	} else if c.name > c.below.Conversation {
		m.Search.Latest--
	}
	page, f := ReadAs(s.call, s.account, m)
	c.found = page.GetFound()
	isQuarantinedGroup := frames.IsGroup(c.name) && fault.IsQuarantined(f)
	if s.only == "" && (HasLeft(c.name, f) || isQuarantinedGroup) {
		return nil
	}
	return f
}

// passed reports whether no newer hit can follow.
func (s *search) passed(h hit) bool { return len(s.open) == 0 || h.compare(s.open[0].below) >= 0 }

// page returns the hits to show, and the next cursor unless the search has ended.
func (s *search) page() ([]hit, *searchCursor) {
	next, n := s.cursor, 0
	for size := 0; n < len(s.hits) && s.passed(s.hits[n]); n++ {
		if n == int(s.limit) || size > limits.PageBytes {
			next.place = s.hits[n-1].place
			return s.hits[:n], &next
		}
		size += s.hits[n].entry.SizeVT()
	}
	switch {
	case len(s.open) > 0:
		next.place = s.open[0].below
	case next.Until != "":
		next = searchCursor{place: newest, After: next.Until}
	default:
		return s.hits, nil
	}
	return s.hits[:n], &next
}
