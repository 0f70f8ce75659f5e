package media

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// tellOwner keeps the list of all of an account's ids, which outlasts the index for lookups.
func (f *file) tellOwner(id string, row *storepb.MediaRow, gone bool) {
	change := &storepb.MediaStep_Upload{Upload: &storepb.UploadChange{Account: row.GetAccount(), Gone: gone}}
	f.effect(actor.Relay{Step: &storepb.Step{
		To: ident.ActorOfUploads(row.GetOwner()), Body: &storepb.Step_Media{Media: &storepb.MediaStep{Id: id, Body: change}},
	}})
}

func (u *uploads) take(step *storepb.MediaStep) {
	var row proto.Message
	if !step.GetUpload().GetGone() {
		row = &storepb.UploadRow{}
	}
	u.put(ownedRow, string(mailbox.U64(step.GetUpload().GetAccount()))+step.GetId(), row)
	u.out.Lazy = true
}

// ownedQuery answers a Find for all ids. The index adds those whose step is on its way, and those
// that releases before 0.3 have stored.
type ownedQuery struct {
	ask     *nodepb.Ask
	indexed *nodepb.UploadsView
}

// Run implements actor.Query.
func (q ownedQuery) Run(rows actor.Rows) (proto.Message, error) {
	account, find := mailbox.U64(q.ask.GetUploads().GetAccount()), q.ask.GetUploads().GetFind()
	var ids []string
	err := rows.Scan(byte(ownedRow), account, []byte(string(account)+find.GetAfter()+"\x00"), func(suffix, _ []byte) error {
		if ids = append(ids, string(suffix[len(account):])); len(ids) > int(find.GetLimit()) {
			return actor.SkipRest
		}
		return nil
	})
	ids = slices.Compact(slices.Sorted(slices.Values(append(ids, q.indexed.GetIds()...))))
	n := min(len(ids), int(find.GetLimit()))
	view := &nodepb.UploadsView{Ids: ids[:n], End: n == len(ids) && q.indexed.GetEnd()}
	return &nodepb.Answer{Request: q.ask.GetRequest(), Body: &nodepb.Answer_Uploads{Uploads: view}}, err
}
