package messages

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/strictjson"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

const ServerPath = rest.ServerPath + "/messages"

func (a *API) ServerRoutes() rest.Routes {
	return rest.WithAPIKey(rest.Routes{"POST " + ServerPath: a.sendAs})
}

// sendAs: POST /v1/server/messages.
func (a *API) sendAs(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	var from string
	s := new(clientpb.Send)
	if f := c.Body(func(data []byte) *nodepb.Fault { return parseSendAs(data, &from, s) }); f != nil {
		return rest.Reply{}, f
	}
	if f := c.ActAs("from", from); f != nil {
		return rest.Reply{}, f
	}
	switch key, f := rest.IdempotencyText(c.R.Header); {
	case f != nil:
		return rest.Reply{}, f
	case s.GetId() != "":
	case key == "":
		return rest.Reply{}, rest.Invalid("id", "give a UUID, or any text in the header "+rest.IdempotencyName+", so that a retry sends no second message")
	default:
		s.Id = derivedMessageID(from, s.GetTo(), key)
	}
	return a.submit(c, s)
}

// parseSendAs reads an object that has from and the fields of a send.
func parseSendAs(data []byte, from *string, s *clientpb.Send) *nodepb.Fault {
	members, err := strictjson.Object(data)
	if err != nil {
		return rest.ObjectFault(err, "")
	}
	send := append(make([]byte, 0, len(data)), '{')
	for _, m := range members {
		if m.Name != "from" {
			name, _ := json.Marshal(m.Name) // a string always encodes
			if len(send) > 1 {
				send = append(send, ',')
			}
			send = fmt.Appendf(send, "%s:%s", name, m.Value)
		} else if !strictjson.IsNull(m.Value) {
			if f := rest.ReadValue(m.Value, from, m.Name); f != nil {
				return f
			}
		}
	}
	return parseMessage(append(send, '}'), s)
}

// derivedMessageID returns the UUID, of version 8, that an Idempotency-Key stands for. The
// derivation must never change, or a retry across an upgrade would send a second message.
// It includes the conversation, because a client hides a second message with the same id.
func derivedMessageID(from string, to *clientpb.Conversation, key string) string {
	return uuid.NewHash(sha256.New(), uuid.Nil, []byte(from+"\x00"+to.GetUser()+"\x00"+to.GetGroup()+"\x00"+key), 8).String()
}
