package api

import (
	"net/http"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/ident"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/auth"
	"github.com/rookery-im/rookery/transport/frames"
)

// messagesAPI serves clients without a WebSocket.
type messagesAPI struct {
	Polls   chan struct{} // slots for long polls
	Streams Streams       // nil turns event streams off
	Metrics *pollMetrics

	// Tell sends typing or a signal to an actor. Typings and Signals limit them for each device.
	Tell             func(user string, from *nodepb.Origin, in nodepb.Input) bool
	Typings, Signals *auth.Limiter[caller]
}

const messagesPath = "/v1/messages"

func (a *messagesAPI) messageRoutes() routes {
	return routes{
		"POST " + messagesPath:  authenticated(send),
		"GET /v1/messages":      authenticated(a.listMessages),
		"POST /v1/messages/ack": authenticated(ack),
		"GET /v1/events":        authenticated(a.events),
	}
}

// send: POST /v1/messages.
func send(c *call) (reply, *nodepb.Fault) {
	s := new(clientpb.Send)
	if f := readMessage(c, s); f != nil {
		return reply{}, f
	}
	if f := idempotencyKey(c.r.Header, s); f != nil {
		return reply{}, f
	}
	return submit(c, s)
}

// submit sends a message from the caller.
func submit(c *call, s *clientpb.Send) (reply, *nodepb.Fault) {
	m, f := frames.NewSendAt(c.Level(), s, "")
	if f != nil {
		return reply{}, f
	}
	devices, f := c.linked()
	if f != nil {
		return reply{}, f
	}
	m.Origin = &nodepb.Origin{User: c.caller.user, Device: c.caller.device}
	if c.byBackend() {
		m.Origin.Generation = devices.GetGeneration() // device 0 does not tell the owners of a name apart
	}
	m.After = devices.GetTime()
	if frames.IsGroup(m.GetTo()) {
		m.Account = devices.GetAccount() // the sender's other devices read the group's log
	} else {
		askForCopy(m, devices)
	}
	sent, f := askFor(c, writes, &nodepb.Ask{User: m.GetTo(), Asker: c.caller.user, Device: c.caller.device, Body: &nodepb.Ask_Send{Send: m}}, (*nodepb.Answer).GetSent)
	if f != nil {
		return reply{}, f
	}
	return message(&clientpb.Sent{
		Id: ident.MessageIDString(m.GetId()), Conversation: frames.With(m.GetTo()),
		Order: sent.GetOrder(), Time: sent.GetTime(), Duplicate: sent.GetDuplicate(),
	})
}

// readMessage reads a body that has the fields of a client frame.
func readMessage(c *call, into proto.Message) *nodepb.Fault {
	return c.body(func(data []byte) *nodepb.Fault { return parseMessage(data, into) })
}

func parseMessage(data []byte, into proto.Message) *nodepb.Fault {
	broken, err := frames.UnmarshalJSON(data, into, "")
	if err != nil {
		return invalid("body", "is "+err.Error())
	}
	return broken
}

// askForCopy has a direct message copied to the sender's other devices.
func askForCopy(m *nodepb.Send, devices *nodepb.DeviceList) {
	for _, d := range devices.GetDevices() {
		if d.GetDevice() != m.GetOrigin().GetDevice() {
			m.Others = append(m.Others, d.GetDevice())
		}
	}
	m.CopiesFull = devices.GetFull() && len(m.GetOthers()) > 0
	// Always ask for a copy: a device may have been linked since the list was read.
	m.Copy = true
}

// idempotencyKey takes the message id from the header, which must match an id in the body.
func idempotencyKey(h http.Header, s *clientpb.Send) *nodepb.Fault {
	key, given, f := idempotencyHeader(h)
	if !given {
		return f
	}
	if _, err := ident.ParseMessageID(key); err != nil {
		return invalid(idempotencyName, err.Error())
	}
	if s.GetId() != "" && !strings.EqualFold(s.GetId(), key) {
		return invalid("id", "is not the "+idempotencyName)
	}
	s.Id = key
	return nil
}

func message(m proto.Message) (reply, *nodepb.Fault) {
	body, err := frames.AppendJSON(nil, m)
	if err != nil {
		return reply{}, fault.New(fault.Internal, "", "the answer cannot be written")
	}
	return reply{status: http.StatusOK, body: body}, nil
}

// ack: POST /v1/messages/ack.
func ack(c *call) (reply, *nodepb.Fault) {
	var seq uint64
	if f := c.read(fields{"seq": &seq}); f != nil {
		return reply{}, f
	}
	if seq == 0 {
		return reply{}, invalid("seq", "must be given")
	}
	q := c.ownRequest()
	q.Body = &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: seq}}
	return c.confirm(q)
}
