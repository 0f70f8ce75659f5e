package directory

import (
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// recipientQuery answers ListRecipients. A user or a group writes a sender's row in the commit that accepts
// a send, and never deletes it. The sender's own rows would be quicker to read, but they lack the channels
// that it has left and the chats with only CONTROL messages, and a deletion takes its groups.
type recipientQuery struct{ ask *nodepb.Ask }

// Run implements actor.Query.
func (q recipientQuery) Run(rows actor.Rows) (proto.Message, error) {
	shard, ok := rows.(actor.ShardRows)
	if !ok {
		return nil, errors.New("user: the host cannot list its actors")
	}
	m := q.ask.GetListRecipients()
	list, sender := &nodepb.RecipientList{Next: m.GetAfter()}, mailbox.Peer(m.GetAuthor())

	for n := 0; n < limits.PurgeActors && len(list.GetRecipients()) < limits.PurgeRecipients; n++ {
		id, err := shard.NextActor(list.GetNext())
		if err != nil {
			return nil, err
		}
		if list.Next = id; id == "" {
			break
		}
		if !group.IsGroup(id) && ident.CheckUser(id) != nil {
			continue
		}
		if err := rows.Local(id).Scan(byte(mailbox.Sender), sender, nil, func(_, _ []byte) error {
			list.Recipients = append(list.Recipients, id)
			return actor.SkipRest
		}); err != nil {
			return nil, err
		}
	}
	return &nodepb.Answer{Request: q.ask.GetRequest(), Body: &nodepb.Answer_Recipients{Recipients: list}}, nil
}
