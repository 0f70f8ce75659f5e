package user

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/dedup"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// stepper is one step in progress.
type stepper struct {
	*State
	ctx actor.Context
	out actor.Output
	// unstored is set if the message being accepted goes to the webhook only.
	unstored bool
	// untold are the groups that must hear of this step's change of devices; see tellGroups.
	untold []string

	// Inline space for the output of a typical step.
	mutations [1]*storepb.Mutation
	effects   [2]actor.Effect
}

// scratch is memory that each step reuses for its mutations. Entries, relayed
// steps and messages to sessions are never in it.
type scratch struct {
	current  stepper
	accept   dedup.Rows
	progress progressRows
	append   appendRows

	progressed, appended bool // by the current step
}

func (s *scratch) begin() *stepper {
	s.current, s.progressed, s.appended = stepper{}, false, false
	return &s.current
}

func (s *scratch) progressRows() *progressRows {
	if s.progressed {
		return &progressRows{}
	}
	s.progress, s.progressed = progressRows{}, true
	return &s.progress
}

// appendRows holds an Append mutation in one allocation.
func (s *scratch) appendRows() *appendRows {
	if s.appended {
		return &appendRows{}
	}
	s.append, s.appended = appendRows{}, true
	return &s.append
}

func (s *scratch) acceptRows() *dedup.Rows {
	s.accept = dedup.Rows{}
	return &s.accept
}

// Step implements actor.Core.
func (s *State) Step(ctx actor.Context, in actor.Input) (out actor.Output) {
	t := s.begin(ctx)
	defer t.endStep(&out)
	t.loadDroppable()
	t.catchUp(t.dueGroups(in))
	t.meetSender(in)
	t.dispatch(in)
	t.trim()
	t.saveGroups()
	t.notifyDue()
	if t.full != t.copiesFull() {
		t.full = !t.full
		t.tellDevices()
	}
	t.raisePresence()
	return t.out
}

func (s *State) begin(ctx actor.Context) *stepper {
	t := s.kind.scratch.begin()
	t.State, t.ctx = s, ctx
	t.out.Mutations, t.out.Effects = t.mutations[:0], t.effects[:0]
	s.rows.store, s.stepped, s.keepsAll = ctx.Rows, true, ctx.Level < feature.Accounts
	s.refreshSettings()
	return t
}

// endStep must be deferred. It discards the output of a step in which a read has failed. That step
// went on as if the row did not exist, so a panic in it is not a bug.
func (t *stepper) endStep(out *actor.Output) {
	if t.rows.err != nil {
		_ = recover()
		*out = actor.Output{Err: t.rows.err}
	}
	t.rows.store, t.ctx.Rows = nil, nil
	t.State = nil // the scratch must not keep a hibernated user in memory
}

func (t *stepper) dispatch(in actor.Input) {
	switch m := in.(type) {
	case group.Push:
		t.takePush(m)
	case group.Wake: // catchUp has done its work
	case group.Typing:
		t.groupTyping(m)
	case *nodepb.Send:
		t.send(m, nil)
	case *nodepb.Ack:
		t.ack(m)
	case actor.Relayed:
		if change := m.Step.GetChannelChange(); change != nil {
			t.changeChannel(change)
		} else if confirmed := m.Step.GetDevicesChanged(); confirmed != nil {
			t.groupConfirmed(confirmed)
		} else {
			t.takeRelayed(m.Step)
		}
	case *nodepb.Pull:
		t.pull(m)
	case *nodepb.Read:
		t.markRead(m)
	case *nodepb.Attach:
		t.attach(m)
	case *nodepb.Detach:
		t.detach(m)
	case *nodepb.Typing:
		t.typing(m)
	case *nodepb.Signal:
		t.signal(m)
	case *nodepb.Watch:
		t.watch(m)
	case *nodepb.Unwatch:
		t.effect(actor.DropWatch{Conn: m.GetOrigin().GetConn()})
	case *nodepb.DevicesSeen:
		t.devicesSeen(m)
	case *nodepb.Ask:
		t.request(m)
	case *nodepb.Unpark:
		t.unpark(m)
	case actor.Tick:
		t.tick(m)
	default:
		invariant.Check(false, "user: input of type %T", in)
	}
}

func (t *stepper) effect(e actor.Effect)              { t.out.Effects = append(t.out.Effects, e) }
func (t *stepper) reply(conn uint64, m proto.Message) { t.effect(actor.ToConn{Conn: conn, Msg: m}) }
func (t *stepper) relay(m *storepb.Step)              { t.effect(actor.Relay{Step: m}) }

func (t *stepper) mutate(m *storepb.Mutation) {
	m.User = t.id
	t.out.Mutations = append(t.out.Mutations, m)
}

// put writes one of the core's own rows, or deletes it if value is nil. Features
// use setRow, which also arranges the row's deletion.
func (t *stepper) put(kind mailbox.Kind, suffix []byte, value proto.Message) {
	invariant.Check(kind.Reserved(), "user: put of a feature's row")
	t.writeRow(kind, suffix, value)
}

// writeRow adds the mutation for one row, and returns the encoded value.
func (t *stepper) writeRow(kind mailbox.Kind, suffix []byte, value proto.Message) []byte {
	m, err := mailbox.RowOf(t.id, kind, suffix, value)
	invariant.Check(err == nil, "user: %v", err) // the gateway has checked that strings are UTF-8
	t.mutate(m)
	return m.GetRow().GetValue()
}

// nextSeq gives the next seq of the mailbox.
func (t *stepper) nextSeq() uint64 {
	t.lastSeq++
	return t.lastSeq
}

// nextTime returns a time later than after and than every time seen here. It is a hybrid
// logical clock (Kulkarni et al., Logical Physical Clocks, 2014) with 48 bits of
// milliseconds and a 16-bit counter.
func (t *stepper) nextTime(after uint64) uint64 {
	t.lastTime = max(t.ctx.Now<<16, t.lastTime+1, after+1)
	return t.lastTime
}

func (t *stepper) ttl(ms uint64) uint64 {
	most := t.settings.ttl()
	if ms == 0 || ms > most {
		ms = most
	}
	return t.ctx.Now + ms
}
