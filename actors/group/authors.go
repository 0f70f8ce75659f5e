package group

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// A message stays when its author leaves. The group keeps no list of former members, but their idempotency
// windows stay too. They tell who has written, and when last, without a scan of the history.

// findAuthor answers FindAuthor.
func (t *step) findAuthor(ask *nodepb.Ask) {
	m, account := ask.GetGroup().GetFindAuthor(), ask.GetGroup().GetAccount()
	readable := func(sent dedup.Result) bool { return sent.Order <= m.GetReceived() && sent.Time>>16 > account }
	if me := t.asker(ask); me != nil {
		first := t.past().view(me).First
		readable = func(sent dedup.Result) bool { return sent.Order >= first }
	}
	t.output.Effect(actor.ReadRows{OffLoop: true, Query: authorQuery{ask.GetRequest(), m, readable}})
}

type authorQuery struct {
	request  uint64
	author   *nodepb.FindAuthor
	readable func(dedup.Result) bool
}

// Run implements actor.Query.
func (q authorQuery) Run(rows actor.Rows) (proto.Message, error) {
	found, err := dedup.AnyResult(rows, q.author.GetUser(), q.author.GetGeneration(), func(sent dedup.Result) bool {
		return sent.Order != refusedOrder && q.readable(sent)
	})
	answer := done()
	if !found {
		answer.Body = &nodepb.Answer_Fault{Fault: fault.New(fault.NotFound, "", "user: has sent no messages that you can read")}
	}
	answer.Request = q.request
	return answer, err
}

// readOwn answers with a page of the asker's own messages that its ordinary pages lack because it has left
// since. It returns nil if a query answers.
func (t *step) readOwn(ask *nodepb.Ask) *nodepb.Answer {
	v := t.past().view(serverMember())
	if me := t.asker(ask); me != nil {
		v.Hidden, v.Last = me.GetHidden(), min(me.GetJoined(), t.past().view(me).First)-1
	}
	if v.Last == 0 {
		return &nodepb.Answer{Body: &nodepb.Answer_HistoryPage{HistoryPage: &nodepb.HistoryPage{}}}
	}
	page := t.past().page(ask.GetRequest(), v, ask.GetGroup().GetReadOwn())
	t.output.Effect(actor.ReadRows{OffLoop: true, Query: ownQuery{ask, page}})
	return nil
}

// ownQuery keeps the asker's messages of a page, which may leave it empty before its end.
type ownQuery struct {
	ask  *nodepb.Ask
	page actor.Query
}

// Run implements actor.Query.
func (q ownQuery) Run(rows actor.Rows) (proto.Message, error) {
	user, account := q.ask.GetAsker(), q.ask.GetGroup().GetAccount()
	hasWritten, err := dedup.AnyResult(rows, user, q.ask.GetGeneration(), func(dedup.Result) bool { return true })
	if !hasWritten || err != nil {
		return &nodepb.Answer{Request: q.ask.GetRequest(), Body: &nodepb.Answer_HistoryPage{HistoryPage: &nodepb.HistoryPage{}}}, err
	}

	result, err := q.page.Run(rows)
	if answer, _ := result.(*nodepb.Answer); answer.GetHistoryPage() != nil {
		page := answer.GetHistoryPage()
		page.Entries = slices.DeleteFunc(page.GetEntries(), func(e *storepb.Entry) bool {
			m := grouplog.MessageOf(e)
			byFormerOwner := m.GetTime()>>16 < account
			return m.GetFrom() != user || byFormerOwner
		})
	}
	return result, err
}
