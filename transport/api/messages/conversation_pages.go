package messages

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// This file finds the conversations of a page. Only reading all conversations gives their order,
// so all pages together would cost the square of the list's length. The gateway therefore keeps a
// long list for a moment, and a later page reads only its own conversations again. A chat with a
// new message has moved before the cursor, so no later page misses that chat for the kept order.

func newestFirst(a, b *nodepb.ConversationSummary) int {
	return cmp.Or(cmp.Compare(b.GetTime(), a.GetTime()), cmp.Compare(a.GetPeer(), b.GetPeer()))
}

// listPage is a page before its last messages and details are added.
type listPage struct {
	conversations []*nodepb.ConversationSummary
	end           bool
	unreadTotal   uint64
}

// sortedList is all of a user's conversations, newest first. Calls share it, so it never changes.
type sortedList struct {
	all     []*nodepb.ConversationSummary
	expires time.Time
}

// page returns copies of the conversations that o asks for.
func (l *sortedList) page(o listOptions) listPage {
	p := listPage{end: true}
	for _, s := range l.all {
		p.unreadTotal += s.GetUnread()
		switch {
		case o.after != nil && newestFirst(s, o.after) <= 0, o.unread && s.GetUnread() == 0:
		case len(p.conversations) < int(o.limit):
			p.conversations = append(p.conversations, proto.CloneOf(s))
		default:
			p.end = false
		}
	}
	return p
}

// keptLists has each caller's last long list. If it is full, a list is not kept.
type keptLists struct {
	mu       sync.Mutex
	byCaller map[rest.Caller]*sortedList
}

// readPage reads all conversations, unless the page continues a kept list and is as it was in that list.
func (k *keptLists) readPage(c *rest.Call, o listOptions) (listPage, *nodepb.Fault) {
	if list := k.continuedBy(c, o.after); list != nil {
		page := list.page(o)
		current, f := readAgain(c, page.conversations, o.details)
		if f != nil {
			return listPage{}, f
		}
		if len(current) > 0 && slices.EqualFunc(current, page.conversations, samePlaceAndCount) {
			page.conversations = current
			return page, nil
		}
	}

	expires := c.Now().Add(limits.ListKept)
	all, f := readConversations(c, o.details)
	if f != nil {
		return listPage{}, f
	}
	slices.SortFunc(all, newestFirst)
	list := &sortedList{all: all, expires: expires}
	k.replace(c, list)
	return list.page(o), nil
}

func samePlaceAndCount(a, b *nodepb.ConversationSummary) bool {
	return newestFirst(a, b) == 0 && a.GetUnread() == b.GetUnread()
}

// continuedBy returns the caller's list if the cursor is one of its places, or else nil.
func (k *keptLists) continuedBy(c *rest.Call, after *nodepb.ConversationSummary) *sortedList {
	k.mu.Lock()
	list := k.byCaller[c.Caller]
	k.mu.Unlock()
	if list == nil || after == nil || c.Now().After(list.expires) {
		return nil
	}
	if _, found := slices.BinarySearchFunc(list.all, after, newestFirst); !found {
		return nil
	}
	return list
}

// replace drops the caller's list. It keeps the new one if that is longer than one part, and fits.
func (k *keptLists) replace(c *rest.Call, list *sortedList) {
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.byCaller, c.Caller)
	if len(list.all) <= limits.ConversationsPart || c.Level() < feature.ListedPeers {
		return
	}

	now, size := c.Now(), len(list.all)
	maps.DeleteFunc(k.byCaller, func(_ rest.Caller, l *sortedList) bool { return now.After(l.expires) })
	for _, other := range k.byCaller {
		size += len(other.all)
	}
	if size <= limits.ConversationsKept {
		k.byCaller[c.Caller] = list
	}
}

// readAgain returns the current state of each earlier conversation that still exists.
func readAgain(c *rest.Call, earlier []*nodepb.ConversationSummary, receipts bool) (current []*nodepb.ConversationSummary, _ *nodepb.Fault) {
	peers := make([]string, len(earlier))
	for i, s := range earlier {
		peers[i] = s.GetPeer()
	}
	for len(peers) > 0 {
		part, f := readPart(c, &nodepb.ListConversations{Peers: peers, Receipts: receipts})
		if f != nil {
			return nil, f
		}
		last := slices.Index(peers, part.GetNext())
		if last < 0 {
			return nil, c.Unexpected(rest.Reads)
		}
		current, peers = append(current, part.GetConversations()...), peers[last+1:]
		c.ResetDeadline(limits.AnswerTimeout)
	}
	return current, nil
}

// readConversations reads all of the caller's conversations. No row is keyed by time, since
// each message would have to move it. The actor gives them in parts, so that a long list does
// not hold up its event loop.
func readConversations(c *rest.Call, receipts bool) (all []*nodepb.ConversationSummary, f *nodepb.Fault) {
	after := ""
	for parts := 1; parts <= limits.Conversations/limits.ConversationsPart; parts++ {
		if weight := parts * conversationsWeight; parts > 1 && !c.ByBackend() && weight <= c.DeviceRate().Burst {
			if f := c.Charge(conversationsWeight); f != nil {
				// The next attempt pays for the earlier parts again, and should get further.
				f.RetryAfterMs += uint32(float64(2*weight) / c.DeviceRate().PerSecond * 1000)
				return nil, f
			}
		}
		part, f := readPart(c, &nodepb.ListConversations{After: after, Receipts: receipts})
		if f != nil {
			return nil, f
		}
		if all, after = append(all, part.GetConversations()...), part.GetNext(); part.GetEnd() {
			break
		}
		c.ResetDeadline(limits.AnswerTimeout) // or a long list could never be read through a far gateway
	}
	return all, nil
}

func readPart(c *rest.Call, list *nodepb.ListConversations) (*nodepb.ConversationList, *nodepb.Fault) {
	q := c.OwnRequest()
	q.Body = &nodepb.Ask_ListConversations{ListConversations: list}
	return rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetConversations)
}
