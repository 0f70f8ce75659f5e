// Package directory is the actor kind that answers for a whole shard: it lists the accounts, a user's
// recipients and the failed jobs, and deletes the webhook events of a removed message.
package directory

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/user/pushtoken"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// indexedRow is the only row of a directory, see nodepb.NameIndex. It is empty.
const indexedRow mailbox.Kind = 'N'

// directory is an actor that lists the accounts and the failed jobs of the shard in which its id falls.
type directory struct {
	id      string
	indexed bool
}

// Kind returns the actor kind of directories.
func Kind() actor.Kind {
	return actor.Kind{Name: "directory", Prefix: ident.DirectoryPrefix, Load: load}
}

func load(id string, rows actor.Rows, _ []actor.Attachment) (actor.Core, error) {
	indexed, err := rows.Any()
	return &directory{id: id, indexed: indexed}, err
}

func (*directory) Prepare(actor.Input, actor.Rows) error { return nil }
func (*directory) Deadline() uint64                      { return 0 }
func (*directory) Idle() bool                            { return true }
func (d *directory) Empty() bool                         { return !d.indexed }
func (*directory) Attachments() []actor.Attachment       { return nil }

func (d *directory) Step(ctx actor.Context, in actor.Input) actor.Output {
	ask, ok := in.(*nodepb.Ask)
	if !ok {
		return actor.Output{}
	}
	switch m := ask.GetBody().(type) {
	case *nodepb.Ask_ListUsers:
		return only(actor.ReadRows{Query: userQuery{request: ask.GetRequest(), after: m.ListUsers.GetAfter()}})
	case *nodepb.Ask_ListRecipients:
		return only(actor.ReadRows{Query: recipientQuery{ask}, OffLoop: true})
	case *nodepb.Ask_CheckHolds:
		return only(actor.ReadRows{Query: history.OutboxQuery{Ask: ask}, OffLoop: true})
	case *nodepb.Ask_FailedJobs:
		return failedJobs(ctx.Rows.Local(""), ask)
	case *nodepb.Ask_DropEvents:
		return dropEvents(ctx.Rows.Local(""), ask)
	case *nodepb.Ask_EraseWaiting: // a branch has the same id in every shard, so no request is routed to it
		return only(actor.Notify{To: group.BranchID(m.EraseWaiting.GetGroup()), Input: group.EraseWaiting{Ask: ask}})
	case *nodepb.Ask_NameIndex:
		return d.nameIndex(ask)
	}
	f := fault.New(fault.Internal, "", "the node that holds this shard does not support the request")
	return only(actor.ToConn{Msg: &nodepb.Answer{Request: ask.GetRequest(), Body: &nodepb.Answer_Fault{Fault: f}}})
}

func only(e actor.Effect) actor.Output { return actor.Output{Effects: []actor.Effect{e}} }

// nameIndex answers whether the shard's names are indexed, after storing that they are if the request says so.
func (d *directory) nameIndex(ask *nodepb.Ask) (out actor.Output) {
	if ask.GetNameIndex().GetComplete() && !d.indexed {
		row, err := mailbox.RowOf(d.id, indexedRow, nil, &emptypb.Empty{})
		invariant.Check(err == nil, "user: %v", err)
		row.User, d.indexed = d.id, true
		out.Mutations = append(out.Mutations, row)
	}
	body := &nodepb.Answer_NameIndex{NameIndex: &nodepb.NameIndex{Complete: d.indexed}}
	out.Effects = append(out.Effects, actor.ToConn{Msg: &nodepb.Answer{Request: ask.GetRequest(), Body: body}})
	return out
}

// userQuery reads the accounts among the next limits.DirectoryPage actors of the shard.
type userQuery struct {
	request uint64
	after   string
}

func (q userQuery) Run(rows actor.Rows) (proto.Message, error) {
	shard, ok := rows.(actor.ShardRows)
	if !ok {
		return nil, errors.New("user: the host cannot list its actors")
	}
	list := &nodepb.UserList{Next: q.after}
	for range limits.DirectoryPage {
		id, err := shard.NextActor(list.GetNext())
		if err != nil {
			return nil, err
		}
		if list.End = id == ""; list.GetEnd() {
			break
		}
		if list.Next = id; ident.CheckUser(id) != nil {
			continue
		}
		theirs := rows.Local(id)
		account, err := table.ReadStored[storepb.AccountRow](theirs, mailbox.Account, nil)
		if err != nil {
			account = &storepb.AccountRow{} // the list has only its id
		}
		if actor.Blame(theirs, err) != nil {
			return nil, fmt.Errorf("rows of kind %q: %w", rune(mailbox.Account), err)
		}
		if account != nil && !account.GetDeleted() {
			list.Users = append(list.Users, SummaryOf(id, account))
		}
	}
	return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_UserList{UserList: list}}, nil
}

// SummaryOf returns an account as the operator's list shows it.
func SummaryOf(id string, a *storepb.AccountRow) *nodepb.UserSummary {
	return &nodepb.UserSummary{
		User: id, Name: a.GetProfile().GetName(), Created: a.GetCreated(), Banned: a.GetBanned(),
		BannedUntil: a.GetBannedUntil(), PushUnclaimed: pushtoken.NeedsClaims(a),
	}
}
