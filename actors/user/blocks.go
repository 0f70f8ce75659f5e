package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// blockRow has the id of a blocked user as its key, and a BlockRow as its value.
const blockRow mailbox.Kind = 'b'

// blockFeature lets a user block others. A blocked user is never told so.
func blockFeature() userFeature {
	return userFeature{
		tables: []tableSpec{{kind: blockRow}},
		handlers: []handler{{
			body: (*nodepb.Ask_SetBlock)(nil),
			run:  (*stepper).setBlock,
		}, {
			body: (*nodepb.Ask_ListBlocks)(nil), level: feature.Accounts, run: (*stepper).listBlocks,
		}},
		ignores: (*State).blocked,
	}
}

func (s *State) blocked(user string) bool {
	_, ok := s.row(blockRow, user)
	return ok
}

// block returns the row of a blocked user, or nil.
func (s *State) block(user string) *storepb.BlockRow {
	value, ok := s.row(blockRow, user)
	if !ok {
		return nil
	}
	b := &storepb.BlockRow{}
	err := b.UnmarshalVT(value)
	invariant.Check(err == nil, "user: block row: %v", err)
	return b
}

func (t *stepper) setBlock(ask *nodepb.Ask) {
	m := ask.GetSetBlock()
	user, block := m.GetUser(), m.GetBlocked()
	was, shown := t.block(user), t.presenceVisibleTo(user)
	switch {
	case user == t.id:
		t.fail(ask, fault.New(fault.InvalidArgument, "", "user: you cannot block yourself"))
		return
	case block == (was != nil) && m.GetGeneration() <= was.GetGeneration():
	case block && was == nil && t.rowCount(blockRow) >= limits.Blocks:
		t.fail(ask, fault.New(fault.FailedPrecondition, "", "user: you have reached the limit of %d blocked users", limits.Blocks))
		return
	case block:
		t.setRow(blockRow, user, &storepb.BlockRow{Generation: m.GetGeneration()})
	case t.ctx.OutboxFull:
		t.fail(ask, outboxFull())
		return
	default:
		t.deleteRow(blockRow, user)
		t.receipts([]string{user}) // they were withheld during the block
	}
	if shown != t.presenceVisibleTo(user) { // an update without a change would give the block away
		t.effect(actor.Rewatch{User: user})
	}
	t.done(ask)
}

func (t *stepper) listBlocks(ask *nodepb.Ask) {
	users := slices.DeleteFunc(t.rowKeys(blockRow), func(user string) bool { return user <= ask.GetListBlocks().GetAfter() })
	n := min(len(users), int(ask.GetListBlocks().GetLimit()))
	list := &nodepb.BlockList{End: n == len(users)}
	for _, user := range users[:n] {
		list.Blocks = append(list.Blocks, &nodepb.SetBlock{User: user, Generation: t.block(user).GetGeneration()})
	}
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_BlockList{BlockList: list}})
}
