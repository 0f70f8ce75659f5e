package user

import (
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// statusRow has a post's time and one of the parts below as its key. The account row
// lists the times.
const statusRow mailbox.Kind = 'y'

// The parts of a post.
const (
	statusHead    = "h" // StatusRow
	statusPayload = "p" // StatusPayloadRow
	statusViewers = "v" // StatusViewersRow
)

func statusKey(at uint64, part string) string { return string(mailbox.U64(at)) + part }

func statusExpiry(at uint64) uint64 { return at>>16 + uint64(limits.StatusLife/time.Millisecond) }

// statusFeature is status posts. A post is stored only here, at its author. Each reader asks
// for it, so the contact list and the blocks apply as they are at that moment.
func statusFeature() userFeature {
	return userFeature{
		tables: []tableSpec{{kind: statusRow, inUse: func(a *storepb.AccountRow) bool { return len(a.GetStatuses()) > 0 }}},
		handlers: []handler{{
			body: (*nodepb.Ask_PostStatus)(nil), level: feature.Media, run: (*stepper).postStatus,
		}, {
			body: (*nodepb.Ask_ReadStatuses)(nil), level: feature.Media, public: true, run: (*stepper).readStatuses,
		}, {
			body: (*nodepb.Ask_ViewStatus)(nil), level: feature.Media, public: true, run: (*stepper).viewStatus,
		}, {
			body: (*nodepb.Ask_ManageStatus)(nil), level: feature.Media, run: (*stepper).manageStatus,
		}},
	}
}

// hasStatus reports whether a post exists. An expired one stays stored while the clock is not trusted.
func (t *stepper) hasStatus(at uint64) bool {
	return slices.Contains(t.account.GetStatuses(), at) && t.ctx.Now < statusExpiry(at)
}

// visibleStatus returns a post if the asker may see it, or else nil.
func (t *stepper) visibleStatus(ask *nodepb.Ask, at uint64) *storepb.StatusRow {
	user := ask.GetAsker()
	if !t.hasStatus(at) || user != t.id && (!t.listed(user) || t.ignores(user) || t.account.GetBanned()) {
		return nil
	}
	head := decodeRow[storepb.StatusRow](t.State, statusRow, statusKey(at, statusHead))
	chosen := len(head.GetOnly()) == 0 || slices.ContainsFunc(head.GetOnly(), func(c *storepb.Contact) bool {
		return c.GetUser() == user && c.GetGeneration() >= ask.GetGeneration()
	})
	if user != t.id && (!chosen || slices.Contains(head.GetExcept(), user)) {
		return nil
	}
	return head
}

func (t *stepper) postStatus(ask *nodepb.Ask) {
	m, times := ask.GetPostStatus(), t.account.GetStatuses()
	if len(times) >= limits.Statuses {
		t.fail(ask, fault.New(fault.FailedPrecondition, "", "you have reached the limit of %d status posts: delete one, or wait until one expires", limits.Statuses))
		return
	}
	at := t.ctx.Now << 16
	if len(times) > 0 {
		at = max(at, times[len(times)-1]+1)
	}
	t.setRow(statusRow, statusKey(at, statusHead), m.GetRow())
	t.setRow(statusRow, statusKey(at, statusPayload), &storepb.StatusPayloadRow{Payload: m.GetPayload()})
	t.account.Statuses = append(t.account.Statuses, at)
	t.putAccount()
	t.soonest(statusExpiry(at))
	t.answerStatuses(ask, []*nodepb.StatusPost{{Time: at}})
}

func (t *stepper) readStatuses(ask *nodepb.Ask) {
	m := ask.GetReadStatuses()
	var posts []*nodepb.StatusPost
	for _, at := range t.account.GetStatuses() {
		if t.account.GetGeneration() > m.GetGeneration() || at <= m.GetAfter() || m.GetUpTo() != 0 && at > m.GetUpTo() {
			continue
		}
		if head := t.visibleStatus(ask, at); head != nil {
			post := &nodepb.StatusPost{Time: at, Kind: head.GetKind(), Size: head.GetSize()}
			if m.GetUpTo() != 0 {
				post.Payload = decodeRow[storepb.StatusPayloadRow](t.State, statusRow, statusKey(at, statusPayload)).GetPayload()
			}
			posts = append(posts, post)
		}
	}
	t.answerStatuses(ask, posts)
}

func (t *stepper) answerStatuses(ask *nodepb.Ask, posts []*nodepb.StatusPost) {
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Statuses{Statuses: &nodepb.StatusList{Posts: posts}}})
}

// noStatus is also the fault for a post that the asker may not see.
func noStatus() *nodepb.Fault {
	return fault.New(fault.NotFound, "", "id: there is no such status post")
}

func (s *State) viewers(at uint64) []*storepb.Contact {
	return decodeRow[storepb.StatusViewersRow](s, statusRow, statusKey(at, statusViewers)).GetViewers()
}

func (t *stepper) viewStatus(ask *nodepb.Ask) {
	at, viewer := ask.GetViewStatus().GetTime(), &storepb.Contact{User: ask.GetAsker(), Generation: ask.GetGeneration()}
	if t.visibleStatus(ask, at) == nil {
		t.fail(ask, noStatus())
		return
	}
	viewers := t.viewers(at)
	i, found := slices.BinarySearchFunc(viewers, viewer, func(a, b *storepb.Contact) int { return strings.Compare(a.GetUser(), b.GetUser()) })
	if found && viewers[i].GetGeneration() < viewer.GetGeneration() { // a former owner of the name
		viewers, found = slices.Delete(viewers, i, i+1), false
	}
	if !found && viewer.GetUser() != t.id && len(viewers) < limits.StatusViewers {
		t.setRow(statusRow, statusKey(at, statusViewers), &storepb.StatusViewersRow{Viewers: slices.Insert(viewers, i, viewer)})
	}
	t.done(ask)
}

func (t *stepper) manageStatus(ask *nodepb.Ask) {
	switch at := ask.GetManageStatus().GetTime(); {
	case !t.hasStatus(at):
		t.fail(ask, noStatus())
	case ask.GetManageStatus().GetDelete():
		t.deleteStatuses(func(other uint64) bool { return other == at })
		t.schedule()
		t.done(ask)
	default:
		t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Contacts{Contacts: &nodepb.ContactList{Contacts: t.viewers(at), End: true}}})
	}
}

// deleteStatuses deletes the posts whose time matches.
func (t *stepper) deleteStatuses(matches func(at uint64) bool) {
	if !slices.ContainsFunc(t.account.GetStatuses(), matches) {
		return
	}
	for _, at := range t.account.GetStatuses() {
		if matches(at) {
			for _, part := range [...]string{statusHead, statusPayload, statusViewers} {
				t.deleteRow(statusRow, statusKey(at, part))
			}
		}
	}
	t.account.Statuses = slices.DeleteFunc(t.account.GetStatuses(), matches)
	t.putAccount()
}
