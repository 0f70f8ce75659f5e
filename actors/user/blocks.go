package user

import (
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// blockRow has the id of a blocked user as its key, and an empty value.
const blockRow mailbox.Kind = 'b'

// blockFeature lets a user block others. A blocked user is never told so.
func blockFeature() userFeature {
	return userFeature{
		tables: []table{{kind: blockRow, onDemand: true}},
		handlers: []handler{{
			body:  (*nodepb.Ask_SetBlock)(nil),
			peers: func(_ *State, ask *nodepb.Ask) []string { return []string{ask.GetSetBlock().GetUser()} },
			run:   (*stepper).setBlock,
		}},
		ignores: (*State).blocked,
	}
}

func (s *State) blocked(user string) bool {
	_, ok := s.row(blockRow, user)
	return ok
}

func (t *stepper) setBlock(ask *nodepb.Ask) {
	user, block := ask.GetSetBlock().GetUser(), ask.GetSetBlock().GetBlocked()
	switch {
	case user == t.id:
		t.fail(ask, fault.New(fault.InvalidArgument, "", "user: you cannot block yourself"))
	case block == t.blocked(user):
		t.done(ask)
	case block && t.rowCount(blockRow) >= limits.Blocks:
		t.fail(ask, fault.New(fault.FailedPrecondition, "", "user: you have reached the limit of %d blocked users", limits.Blocks))
	case block:
		t.setRow(blockRow, user, &emptypb.Empty{})
		t.effect(actor.Rewatch{User: user})
		t.done(ask)
	case t.ctx.OutboxFull:
		t.fail(ask, outboxFull())
	default:
		t.effect(actor.Rewatch{User: user})
		t.deleteRow(blockRow, user)
		t.receipts([]string{user}) // they were withheld during the block
		t.done(ask)
	}
}
