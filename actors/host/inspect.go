package host

import (
	"errors"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/internal/guard"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Inspect describes an actor to done, on the loop. It returns false instead if the shard does not lead.
// It activates nothing, decodes no row and runs no code of the actor, which may be what fails.
// It stops counting rows when it reaches the size most.
func (s *Shard) Inspect(id string, most observe.Size, done func(observe.Actor)) bool {
	if !s.Leading() || !validID(id) {
		return false
	}

	found := s.actors.describe(id)
	if f, ok := s.LastFault(id); ok {
		found.LastFault = new(f.shown())
		if f.Quarantined {
			found.State = observe.Quarantined
		}
	}

	count := func(r Reader) {
		var call guard.Call // the store may panic on a damaged table
		err := call.Run(id, func() error {
			return errors.Join(
				countRows(r, s.cfg.Space.Key(id, mailbox.Entry), most, &found.Entries),
				countRows(r, s.cfg.Space.User(id), most, &found.Size),
			)
		})
		if err != nil {
			found.ReadError = err.Error() // looking must not stop the node
		}
	}
	if s.cfg.Loader == nil {
		count(s.cfg.Store)
		done(found)
	} else {
		s.cfg.Loader.Read(s.prefix, false, count, func() { done(found) })
	}
	return true
}

// ScanRows calls visit for the shard's rows on a worker goroutine, until visit returns false. The scan starts at the
// key formed by appending rest to the key prefix of the actor with the given id. After the scan, ScanRows calls done on
// the shard's event loop. The shard must have a Loader.
func (s *Shard) ScanRows(id string, rest []byte, visit func(key, value []byte) bool, done func(error)) {
	if !s.Leading() {
		done(ErrNotLeading)
		return
	}

	var err error
	s.cfg.Loader.Read(s.prefix, false, func(r Reader) {
		var call guard.Call // the store may panic on a damaged table
		err = call.Run(id, func() error { return r.Scan(s.prefix, append(s.cfg.Space.User(id), rest...), visit) })
	}, func() { done(err) })
}

// describe returns what is in memory of an actor.
func (t *actorTable) describe(id string) observe.Actor {
	found := observe.Actor{Place: t.shard.placeOf(id), Term: t.shard.term, State: observe.Hibernated, Sessions: []observe.Session{}}
	record := t.records.Find(id)
	if record == 0 {
		return found
	}

	// The record has the attachments until a core takes them.
	for _, attached := range t.records.Attached(record, nil) {
		found.Sessions = append(found.Sessions, observe.Session{Conn: attached.Conn})
	}
	a := t.of(record)
	if a == nil {
		return found
	}
	for _, conn := range a.conns {
		found.Sessions = append(found.Sessions, observe.Session{Conn: conn})
	}

	found.Inputs = len(a.inputs.waiting)
	switch a.state {
	case running:
		found.State = observe.Active
	case loading:
		found.State = observe.Loading
	default:
		found.State = observe.Restarting
	}
	return found
}

func countRows(r Reader, prefix []byte, most observe.Size, size *observe.Size) error {
	return r.Scan(prefix, prefix, func(key, value []byte) bool {
		if size.More = size.Rows >= most.Rows || size.Bytes >= most.Bytes; size.More {
			return false
		}
		size.Rows++
		size.Bytes += len(key) + len(value)
		return true
	})
}

// InspectQuarantine is Quarantined in the form of the admin API.
func (s *Shard) InspectQuarantine() (list []observe.QuarantinedActor) {
	for _, f := range s.Quarantined() {
		list = append(list, observe.QuarantinedActor{Place: s.placeOf(f.Actor), Fault: f.shown()})
	}
	return list
}

func (s *Shard) placeOf(id string) observe.Place {
	place := observe.Place{Actor: id, Shard: s.cfg.Shard}
	if kind := s.cfg.Kinds.Of(id); kind != nil {
		place.Kind = kind.Name
	}
	return place
}

func (f Fault) shown() observe.Fault {
	at := func(ms uint64) time.Time { return time.UnixMilli(int64(ms)).UTC() }
	shown := observe.Fault{Cause: f.Cause, At: at(f.At), Parked: f.Parked}
	if f.Quarantined {
		shown.Since, shown.RetryAt = at(f.Since), at(f.RetryAt)
	}
	return shown
}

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
