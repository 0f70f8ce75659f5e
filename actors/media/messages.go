package media

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Any number of messages may point to one id. So their holds are numbered, and a step writes and
// deletes them without reading any.

// deleted is the MediaRow.ended of an id that no hold brings back.
const deleted = 1

func inHistory(row *storepb.MediaRow) bool { return row.GetFirstMessage() < row.GetNextMessage() }

func messageKey(id string, number uint64) string { return id + string(mailbox.U64(number)) }

// take renews an id for a message, unless the id was unusable when the message was sent. It stores
// the hold if that names a place in a history.
func (f *file) take(step *storepb.MediaStep) {
	id, hold := step.GetId(), step.GetHold()
	was := f.ids[id]
	if was == nil || was.GetPending() || was.GetEnded() != 0 && hold.GetSent() >= was.GetEnded() {
		return
	}
	row := copyRow(was)
	if hold.GetPosition() != 0 {
		if !inHistory(row) {
			row.Review = max(row.GetReview(), f.renewed())
		}
		f.put(messageRow, messageKey(id, row.GetNextMessage()), hold)
		row.NextMessage++
	}
	row.Ended, row.Expires = 0, max(row.GetExpires(), f.renewed())
	f.store(id, row)
}

// end makes an expired id unusable. Its row waits for the holds that may still be in an outbox,
// until the sweep discards it.
func (f *file) end(id string) {
	if row := f.ids[id]; !f.ctx.History.On() || row.GetPending() || row.GetEnded() != 0 {
		f.remove(id)
		return
	}
	f.storeEnded(id, copyRow(f.ids[id]), f.ctx.Now, min(max(f.set.current().TimeToLive, limits.LateHoldMin), limits.LateHoldMax))
}

func (f *file) storeEnded(id string, row *storepb.MediaRow, ended uint64, stays time.Duration) {
	row.Ended, row.Expires, row.Holders, row.Vaults = ended, f.ctx.Now+millis(stays), nil, 0
	f.store(id, row)
}

func (f *file) dropMessages(id string, r *nodepb.FileRequest_DropMessages) {
	for _, number := range r.GetNumbers() {
		f.put(messageRow, messageKey(id, number), nil)
	}
	row := copyRow(f.ids[id])
	row.FirstMessage = max(row.GetFirstMessage(), r.GetFirst())
	if r.GetReviewed() {
		row.Review = f.renewed()
	}
	f.store(id, row)
}

// dropAllMessages deletes a page of an id's holds, and reports whether that was the last.
// Otherwise the id ends, and a Tick continues.
func (f *file) dropAllMessages(id string) bool {
	row := copyRow(f.ids[id])
	for range limits.MessageHoldsPage {
		if !inHistory(row) {
			return true
		}
		f.put(messageRow, messageKey(id, row.GetFirstMessage()), nil)
		row.FirstMessage++
	}
	f.storeEnded(id, row, deleted, time.Millisecond)
	return false
}

// messagesQuery answers ListMessages.
type messagesQuery struct {
	ask *nodepb.Ask
	row *storepb.MediaRow
}

// Run implements actor.Query.
func (q messagesQuery) Run(rows actor.Rows) (proto.Message, error) {
	id := q.ask.GetFile().GetId()
	view := &nodepb.MediaView{Id: id, Row: q.row}
	from := messageKey(id, max(q.ask.GetFile().GetListMessages().GetFrom(), q.row.GetFirstMessage()))
	err := rows.Scan(byte(messageRow), []byte(id), []byte(from), func(suffix, value []byte) error {
		if len(view.GetMessages()) == limits.MessageHoldsPage {
			return actor.SkipRest
		}
		if len(suffix) != len(from) {
			return fmt.Errorf("damaged: a message's hold has a key of %d bytes", len(suffix))
		}
		hold := &storepb.MessageHold{}
		view.Messages = append(view.Messages, &nodepb.NumberedHold{Number: binary.BigEndian.Uint64(suffix[len(id):]), Hold: hold})
		return hold.UnmarshalVT(value)
	})
	return &nodepb.Answer{Request: q.ask.GetRequest(), Body: &nodepb.Answer_Media{Media: view}}, err
}

// Rebuilt is the kind of the rows that a restore erases at every media actor, because they
// describe other shards.
const Rebuilt = messageRow

// BeginEra takes the restored rows of a file, without the Rebuilt ones. It lists the ids with
// their owners again. The histories must then send their holds again.
func BeginEra(ctx actor.Context, id string, rows actor.Rows) (actor.Output, error) {
	f, err := loadIDs(core{id: id, ctx: ctx}, rows)
	for _, id := range slices.Sorted(maps.Keys(f.ids)) {
		if row := f.ids[id]; row.GetListed() {
			row.FirstMessage, row.Listed = row.GetNextMessage(), false
			f.store(id, row)
		}
	}
	return f.out, err
}
