package session

import (
	"bytes"
	"errors"

	"github.com/rookery-im/rookery/internal/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/frames"
)

// Message takes one WebSocket message, which came as those of the encoding do.
// The data is not kept.
func (g *Gateway) Message(conn uint64, enc frames.Encoding, data []byte) {
	s := g.find(conn)
	if s == nil || s.ended() {
		return
	}
	g.look()
	if enc != s.enc {
		g.charge(s, len(data), 0, true)
		g.close(s, CloseMalformed, "the subprotocol's messages are "+map[frames.Encoding]string{frames.JSON: "text", frames.Protobuf: "binary"}[s.enc])
		return
	}
	m := frames.Message{Encoding: enc, Rest: data}
	if g.decode(s, &m) {
		g.putOff(s, m)
	}
}

// decode as much of a message as one turn allows, and say whether more is to follow.
func (g *Gateway) decode(s *session, m *frames.Message) (more bool) {
	size, count, anyBroken := len(m.Rest), 0, false
	err := g.decoder.Decode(m, func(f *clientpb.ClientFrame, broken *nodepb.Fault) error {
		count++
		anyBroken = anyBroken || broken != nil
		return g.take(s, f, broken)
	})
	if err != nil {
		m.Rest = nil
	}
	g.charge(s, size-len(m.Rest), count+g.decoder.Tokens()/partsOfFrame, anyBroken || err != nil && !errors.Is(err, errClosing))
	switch {
	case err != nil:
		g.malformed(s, err)
	case s.state == greeting && g.decoder.Tokens() > strangerParts:
		g.close(s, CloseMalformed, "too much that is no hello")
	}
	return len(m.Rest) > 0 && !s.ended()
}

// strangerParts is what is read at once of somebody who is nobody afterwards, and whom
// nothing can be charged to: many times a hello.
const strangerParts = limits.FrameParts / 4

// undecoded is the rest of a message.
type undecoded struct {
	frames.Message
	kept int   // bytes
	read int64 // when it was, see Gateway.clock
}

// putOff the rest of a message that is dear to decode, so that nobody waits for all of it. Its
// session rests meanwhile: nothing that came later is read before it.
func (g *Gateway) putOff(s *session, m frames.Message) {
	if !g.makeRoom(len(m.Rest)) {
		g.close(s, CloseUnavailable, "overloaded")
		return
	}
	m.Rest = bytes.Clone(m.Rest)
	g.undecoded += len(m.Rest)
	g.activity(s).undecoded = &undecoded{m, len(m.Rest), g.clock()}
	g.open = append(g.open, deadline{conn: s.conn, tag: heldTag, at: g.clock()})
	g.rest(s)
}

// makeRoom for the rest of a message, at the cost of those who are overdrawn.
func (g *Gateway) makeRoom(size int) bool {
	for _, s := range g.resting {
		if g.undecoded+size <= limits.Undecoded {
			break
		}
		if s.busy != nil && s.busy.undecoded != nil && s.busy.effort.Overdrawn(g.at, g.cfg.Limits.effort()) {
			g.close(s, CloseUnavailable, "overloaded")
			g.dropRest(s)
		}
	}
	return g.undecoded+size <= limits.Undecoded
}

// decodeOn gives the rest of a message a turn.
func (g *Gateway) decodeOn(s *session) {
	g.reading = s.busy.undecoded.read
	if !g.decode(s, &s.busy.undecoded.Message) {
		g.dropRest(s)
	}
	g.reading = 0
}

func (g *Gateway) dropRest(s *session) {
	if u := s.busy.undecoded; u != nil {
		g.undecoded -= u.kept
		s.busy.undecoded = nil
	}
}

// malformed ends a session whose message could not be read to its end.
func (g *Gateway) malformed(s *session, err error) {
	var malformed *frames.MalformedError
	switch {
	case errors.Is(err, errClosing):
	case errors.As(err, &malformed):
		g.close(s, CloseMalformed, malformed.Reason)
	default:
		g.log.Error("decode a message", "err", err)
		g.close(s, CloseMalformed, "the message could not be read")
	}
}

// errClosing ends the decoding of a message whose session has ended.
var errClosing = errors.New("session is closing")
