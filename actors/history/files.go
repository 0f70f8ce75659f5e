package history

import (
	"bytes"
	"cmp"
	"encoding/json"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// readable is what holds and search read of a payload.
type readable struct {
	Media  struct{ ID, Name, Caption string }
	Custom struct{ Text string }
}

func mayHaveFile(kind uint32) bool {
	switch clientpb.Kind(kind) {
	case clientpb.Kind_IMAGE, clientpb.Kind_VIDEO, clientpb.Kind_AUDIO, clientpb.Kind_DOCUMENT, clientpb.Kind_CUSTOM:
		return true
	}
	return false
}

// readableOf ignores faults in other fields, since a payload may be written by hand.
func readableOf(m *storepb.Message) readable {
	if !mayHaveFile(m.GetKind()) {
		return readable{}
	}
	var content readable
	_ = json.Unmarshal(m.GetPayload(), &content) // any bytes are a valid payload
	return content
}

// FilesOf returns the media ids that a message names, or has in a plaintext payload.
func FilesOf(m *storepb.Message) []string {
	ids := m.GetMedia()
	if id := readableOf(m).Media.ID; ident.CheckMediaID(id) == nil && !slices.Contains(ids, id) {
		return append(slices.Clip(ids), id)
	}
	return ids
}

// Files returns the media ids of the message and its edits, also after its deletion.
func (r *Record) Files() []string {
	ids := slices.Concat(FilesOf(r.Message()), r.GetReplacedMedia())
	for _, c := range r.GetControls() {
		if m := messageOf(c); len(m.GetMedia()) > 0 && isEdit(m) {
			ids = slices.Concat(ids, m.GetMedia())
		}
	}
	return ids
}

// FilesOfSend is FilesOf for a send. It parses only a payload that may have a file.
func FilesOfSend(m *nodepb.Send) []string {
	if !mayHaveFile(m.GetKind()) || !bytes.Contains(m.GetPayload(), []byte(`"media"`)) {
		return m.GetMedia()
	}
	return FilesOf(&storepb.Message{Kind: m.GetKind(), Payload: m.GetPayload(), Media: m.GetMedia()})
}

// RenewFiles restarts the time to live of the files attached to m, so that the files last as long as the message can
// stay queued. The caller must check that the outbox has room for the returned relays.
func RenewFiles(ctx *actor.Context, holder string, m *nodepb.Send) (relays []actor.Effect) {
	for _, id := range FilesOfSend(m) {
		relays = append(relays, relayHold(id, &storepb.MessageHold{Holder: holder, Sent: ctx.Now}))
	}
	return relays
}

func relayHold(id string, hold *storepb.MessageHold) actor.Relay {
	step := &storepb.MediaStep{Id: id, Body: &storepb.MediaStep_Hold{Hold: hold}}
	return actor.Relay{Step: &storepb.Step{To: ident.ActorOfMedia(id), Body: &storepb.Step_Media{Media: step}}}
}

// holdFiles tells the files of a record's entries where the record is; see package media.
func (w *Writer) holdFiles(t *thread, rec *Record, entries ...*storepb.Entry) {
	for _, e := range entries {
		for _, id := range FilesOf(messageOf(e)) {
			sent := min(messageOf(e).GetTime()>>16, w.view.now)
			hold := &storepb.MessageHold{Holder: w.view.owner, Conversation: t.name, Position: rec.Position, Sent: sent}
			w.out.Effects = append(w.out.Effects, relayHold(id, hold))
		}
	}
}

// ParkedHolds implements actor.Kind.Parked for a user. The copy of a sent message holds its files while it is parked,
// also without history. No review drops such a hold before the user has taken the copy, because the user cannot answer until then.
func ParkedHolds(user string, step *storepb.Step) (relays []actor.Effect) {
	m := step.MessageCopy()
	for _, id := range FilesOf(m) {
		position := DirectPosition(m.GetTime(), user, m.GetPeer())
		relays = append(relays, relayHold(id, &storepb.MessageHold{Holder: user, Conversation: m.GetPeer(), Position: position, Sent: m.GetTime() >> 16}))
	}
	return relays
}

// HoldQuery answers Ask.HoldsMedia. A record that has expired counts until it is deleted, because
// a clock or a setting may yet be corrected.
type HoldQuery struct {
	Ask  *nodepb.Ask
	View View
}

// Run implements actor.Query.
func (q HoldQuery) Run(rows actor.Rows) (proto.Message, error) {
	r, m := reader{view: q.View, rows: rows}, q.Ask.GetHoldsMedia()
	rec := r.record(r.thread(m.GetHold().GetConversation()), m.GetHold().GetPosition())
	answer := &nodepb.Answer{Request: q.Ask.GetRequest(), Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}}
	if rec == nil || !slices.ContainsFunc(rec.Frames(), func(e *storepb.Entry) bool { return slices.Contains(FilesOf(messageOf(e)), m.GetId()) }) {
		answer.Body = &nodepb.Answer_Fault{Fault: fault.New(fault.NotFound, "", "id: its message no longer exists")}
	}
	return answer, r.err
}

// OutboxQuery answers Ask.CheckHolds.
type OutboxQuery struct{ Ask *nodepb.Ask }

// Run implements actor.Query.
func (q OutboxQuery) Run(rows actor.Rows) (proto.Message, error) {
	answer, read := &nodepb.Answer{Request: q.Ask.GetRequest(), Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}}, 0
	err := rows.Local("").Scan(byte(mailbox.Outbox), nil, nil, func(_, value []byte) error {
		var step storepb.Step
		if err := step.UnmarshalVT(value); err != nil {
			return err
		}
		if read++; read > limits.CheckHoldsSteps || holdsBefore(&step, q.Ask.GetCheckHolds().GetBefore()) {
			answer.Body = &nodepb.Answer_Fault{Fault: fault.New(fault.Unavailable, "", "the shard is waiting for another shard")}
			return actor.SkipRest
		}
		return nil
	})
	return answer, err
}

// holdsBefore reports whether a step is the hold of an earlier message, or a copy that will cause one.
func holdsBefore(step *storepb.Step, time uint64) bool {
	if hold := step.GetMedia().GetHold(); hold != nil {
		return hold.GetSent() < time
	}
	return step.GetKeepUntil() != 0 && step.GetCopy().GetTime()>>16 < time && len(FilesOf(step.GetCopy())) > 0
}

// AllHolds returns the holds of an actor's whole history, for a restore.
func AllHolds(ctx actor.Context, owner string, rows actor.Rows) (actor.Output, error) {
	var l Log
	if err := l.Load(rows); err != nil || !l.Used() {
		return actor.Output{}, err
	}
	w := &Writer{reader: reader{view: l.View(owner, &ctx), rows: rows}}
	all, err := w.view.Conversations(rows, "", math.MaxInt)
	for _, c := range all {
		t := w.thread(c.Name)
		w.between(t, t.GetFirst(), t.newest(), func(position uint64, value []byte) bool {
			if rec := w.decode(t, position, value); rec != nil {
				w.holdFiles(t, rec, rec.Frames()...)
			}
			return true
		})
	}
	return w.out, cmp.Or(err, w.err)
}
