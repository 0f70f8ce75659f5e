package dedup

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// ForgetSessions lets a restored user or group accept sends from any session, because Raft terms begin again.
func ForgetSessions(id string, rows actor.Rows) (mutations []*storepb.Mutation, err error) {
	err = rows.Scan(byte(mailbox.Sender), nil, nil, func(suffix, value []byte) error {
		var row storepb.Sender
		if err := row.UnmarshalVT(value); err != nil || row.GetSession() == 0 {
			return err
		}
		row.Session, row.Number = 0, 0
		m, err := mailbox.RowOf(id, mailbox.Sender, suffix, &row)
		mutations = append(mutations, m)
		return err
	})
	return mutations, err
}
