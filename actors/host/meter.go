package host

import (
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/observe"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// stopwatch times an actor's code on the loop. It is zero while nobody measures.
type stopwatch struct {
	shard *Shard
	began time.Time
}

func (s *Shard) stopwatch() stopwatch {
	if !s.cfg.Meter.On() {
		return stopwatch{}
	}
	return stopwatch{s, time.Now()}
}

// charge adds the time since the start to an actor's work.
func (w stopwatch) charge(id string) {
	if s := w.shard; s != nil {
		s.cfg.Meter.Add(s.placeOf(id), "", observe.Work{LoopTime: time.Since(w.began)})
	}
}

// meterStep counts a step that has added the given number of bytes to its batch.
func (s *Shard) meterStep(id string, step *stepResult, bytes int) {
	if !s.cfg.Meter.On() {
		return
	}

	work := observe.Work{Steps: 1, Bytes: bytes}
	for _, e := range step.out.Effects {
		if reply, ok := e.(actor.ToConn); ok && isRefusal(reply) {
			work.Refusals++
		}
	}
	s.cfg.Meter.Add(s.placeOf(id), senderOf(step.in), work)
}

// meterRefusal counts an input that the host has refused in the actor's place.
func (s *Shard) meterRefusal(id string, in actor.Input) {
	if s.cfg.Meter.On() {
		s.cfg.Meter.Add(s.placeOf(id), senderOf(in), observe.Work{Refusals: 1})
	}
}

func isRefusal(reply actor.ToConn) bool {
	switch m := reply.Msg.(type) {
	case *nodepb.Refused:
		return true
	case *nodepb.Answer:
		return m.GetFault() != nil
	case *nodepb.Attached:
		return m.GetError() != nil
	}
	return false
}

// senderOf returns the user who sends a message, or "" for any other input.
func senderOf(in actor.Input) string {
	send, _ := in.(*nodepb.Send)
	if ask, ok := in.(*nodepb.Ask); ok {
		send = ask.GetSend()
	}
	return send.GetOrigin().GetUser()
}
