package group

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// keyRow is the only row of a key: a GroupKeyRow.
const keyRow mailbox.Kind = '1'

// groupKey is the actor that decides which group id an application's key stands for.
type groupKey struct{ id, group string }

func loadKey(id string, rows actor.Rows, _ []actor.Attachment) (actor.Core, error) {
	row, err := core.Get[storepb.GroupKeyRow](rows, keyRow, nil)
	return &groupKey{id: id, group: row.GetGroup()}, err
}

func (*groupKey) Prepare(actor.Input, actor.Rows) error { return nil }
func (*groupKey) Deadline() uint64                      { return 0 }
func (*groupKey) Idle() bool                            { return true }
func (k *groupKey) Empty() bool                         { return k.group == "" }
func (*groupKey) Attachments() []actor.Attachment       { return nil }

func (k *groupKey) Step(ctx actor.Context, in actor.Input) actor.Output {
	ask, ok := in.(*nodepb.Ask)
	if !ok {
		return actor.Output{}
	}
	o := &core.Output{ID: k.id, Ctx: ctx}
	if m := ask.GetResolveGroupKey(); m.GetNext() != "" && m.GetWas() == k.group {
		k.group = m.GetNext()
		o.Put(keyRow, "", &storepb.GroupKeyRow{Group: k.group})
	}
	body := &nodepb.Answer_GroupKey{GroupKey: &storepb.GroupKeyRow{Group: k.group}}
	o.Effect(actor.ToConn{Msg: &nodepb.Answer{Request: ask.GetRequest(), Body: body}})
	return o.Output
}

// RestoreKey makes a restored group's key stand for it, and returns the key's actor if that changes.
// A backup may hold a group that was deleted meanwhile beside its successor, which then wins.
func RestoreKey(id string, rowsOf func(id string) actor.Rows) (key string, out actor.Output, err error) {
	row, err := core.Get[storepb.GroupRow](rowsOf(id), core.GroupRow, nil)
	if row.GetKey() == "" {
		return "", out, err
	}
	o := &core.Output{ID: ident.ActorOfGroupKey(row.GetKey())}
	var other *storepb.GroupRow
	was, err := core.Get[storepb.GroupKeyRow](rowsOf(o.ID), keyRow, nil)
	if was != nil {
		other, err = core.Get[storepb.GroupRow](rowsOf(was.GetGroup()), core.GroupRow, nil)
	}
	if err != nil || other.GetCreated() > row.GetCreated() {
		return "", out, err
	}
	o.Put(keyRow, "", &storepb.GroupKeyRow{Group: id})
	return o.ID, o.Output, nil
}
