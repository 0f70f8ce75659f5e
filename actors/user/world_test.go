package user

import (
	"bytes"
	"fmt"
	"maps"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/internal/oldrows"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the heap is small, and nearly all of it is garbage
	m.Run()
}

// world is a miniature host for the cores of several users. Rows change only when a batch commits,
// effects wait for the commit, relayed steps arrive in order, and each connection has the state
// that a gateway keeps. The world checks the state's invariants after every step. After every
// command it checks that loading the rows gives the same state.
type world struct {
	started uint64 // see actor.Context
	fail    func(format string, args ...any)
	trace   func(format string, args ...any)

	now        uint64 // Unix milliseconds
	outboxFull bool
	level      feature.Level
	era        actor.Era
	history    actor.Retention
	unchecked  bool // skip the comparison with a reload, which is linear
	touched    map[string]bool
	counter    uint64
	kind       *kind

	rows  map[string][]byte
	ever  map[string]bool // keys of PutNew
	users map[string]*State
	open  []pending
	todo  []func()

	conns    map[uint64]*conn
	current  map[string]*conn // by user/device
	watchers map[string]map[uint64]watching
	answers  map[uint64]*nodepb.Answer
	holding  bool
	requests uint64

	// Hooks for the property test; may be nil.
	onMutation func(m *storepb.Mutation)
	onEntry    func(c *conn, e *storepb.Entry)
	onAnswer   func(c *conn, m proto.Message)
}

// pending is the output of one step in the open batch.
type pending struct {
	user    string
	out     actor.Output
	encoded [][]byte
}

var space = mailbox.Space{Shard: 1, Version: 1}

const epoch = 1_000_000 // where the clock starts, milliseconds

func newWorld(fail func(format string, args ...any)) *world {
	return &world{
		fail: fail, trace: func(string, ...any) {}, now: epoch, level: feature.Newest, kind: newKind(DefaultSettings(), features()),
		rows: map[string][]byte{}, ever: map[string]bool{}, users: map[string]*State{},
		touched: map[string]bool{}, conns: map[uint64]*conn{}, current: map[string]*conn{}, watchers: map[string]map[uint64]watching{},
		answers: map[uint64]*nodepb.Answer{},
	}
}

// homeFrom returns a world with the rows of an earlier release.
func homeFrom(t *testing.T, fixture string) *home {
	f, w := oldrows.Read(t, fixture), newWorld(t.Fatalf)
	w.rows, w.now, w.counter = f.Rows, f.Numbers["now"], f.Numbers["steps"]
	return &home{world: w, t: t, ids: int(f.Numbers["ids"])}
}

// skipWaiting hides what waits from a new device, which release 0.8 did by default.
func (w *world) skipWaiting(user string, device uint32) {
	u := w.state(user)
	row := proto.CloneOf(u.devices.get(device).row)
	row.Hidden = []*storepb.Range{{First: row.GetStart() + 1, Last: u.index.lastSeq}}
	value, err := proto.Marshal(row)
	if err != nil {
		w.fail("%v", err)
	}
	w.rows[string(space.Key(user, mailbox.Device, mailbox.U32(device)...))] = value
	w.reload(user, u.Attachments())
}

// userRows are the rows of one user at one moment, ascending.
type userRows []row

type row struct {
	key, value []byte // the key begins at the kind
}

func (w *world) rowsOf(user string, also ...*storepb.Mutation) userRows {
	rows := w.appliedRowsOf(user)
	if len(also) > 0 {
		rows.all = maps.Clone(rows.all)
	}
	for _, mut := range also {
		w.expand(mut, mapWriter{rows.all, nil, w.fail})
	}
	return rows.sorted("")
}

func (userRows) Local(string) actor.Rows { return nil }

func (r userRows) Get(kind byte, suffix []byte) ([]byte, bool, error) {
	i, ok := slices.BinarySearchFunc(r, append([]byte{kind}, suffix...), func(x row, k []byte) int { return bytes.Compare(x.key, k) })
	if !ok {
		return nil, false, nil
	}
	return r[i].value, true, nil
}

func (r userRows) Any() (bool, error) { return len(r) > 0, nil }

func (r userRows) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	want := append([]byte{kind}, prefix...)
	first := append([]byte{kind}, max(string(prefix), string(from))...)
	i, _ := slices.BinarySearchFunc(r, first, func(x row, k []byte) int { return bytes.Compare(x.key, k) })
	for ; i < len(r) && bytes.HasPrefix(r[i].key, want); i++ {
		// The slices are valid only during the call.
		suffix, value := bytes.Clone(r[i].key[1:]), bytes.Clone(r[i].value)
		if err := fn(suffix, value); err == actor.SkipRest {
			break
		} else if err != nil {
			return err
		}
		fillWith(suffix, 0xAA)
		fillWith(value, 0xAA)
	}
	return nil
}

// appliedRows reads a user's rows in place, so that a step sorts only those that it scans.
type appliedRows struct {
	all    map[string][]byte
	prefix string
}

func (w *world) appliedRowsOf(user string) appliedRows {
	return appliedRows{w.rows, string(space.User(user))}
}

func (appliedRows) Local(string) actor.Rows { return nil }

func (r appliedRows) Get(kind byte, suffix []byte) ([]byte, bool, error) {
	value, ok := r.all[r.prefix+string([]byte{kind})+string(suffix)]
	return value, ok, nil
}

func (r appliedRows) Any() (bool, error) { return r.sorted("").Any() }

func (r appliedRows) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	return r.sorted(string([]byte{kind})+string(prefix)).Scan(kind, prefix, from, fn)
}

// sorted returns the user's rows whose keys begin with start.
func (r appliedRows) sorted(start string) (out userRows) {
	start = r.prefix + start
	for k, v := range r.all {
		if strings.HasPrefix(k, start) {
			out = append(out, row{[]byte(k[len(r.prefix):]), v})
		}
	}
	slices.SortFunc(out, func(a, b row) int { return bytes.Compare(a.key, b.key) })
	return out
}

func fillWith(b []byte, x byte) {
	for i := range b {
		b[i] = x
	}
}

// mapWriter is a store, as the host hands it to a mailbox.Expander.
type mapWriter struct {
	rows map[string][]byte
	ever map[string]bool // nil: do not check
	fail func(format string, args ...any)
}

func (w mapWriter) Put(k, v []byte) { w.rows[string(k)] = bytes.Clone(v) }
func (w mapWriter) Delete(k []byte) { delete(w.rows, string(k)) }
func (w mapWriter) PutNew(k, v []byte) {
	if w.ever != nil && w.ever[string(k)] {
		w.fail("PutNew of a key that was written before: %q", k)
	}
	if w.ever != nil {
		w.ever[string(k)] = true
	}
	w.rows[string(k)] = bytes.Clone(v)
}

// expand expands a mutation in the form that it has in the log.
func (w *world) expand(m *storepb.Mutation, into mapWriter) {
	data, err := proto.Marshal(m)
	if err != nil {
		w.fail("encode: %v", err)
	}
	encoded, err := mailbox.ReadMutation(data)
	if err != nil {
		w.fail("expand: %v", err)
	}
	mailbox.NewExpander(space).Expand(encoded, into)
}

func (w *world) state(user string) *State {
	if s := w.users[user]; s != nil {
		return s
	}
	s, err := w.kind.load(user, w.rowsOf(user), nil)
	if err != nil {
		w.fail("load %s: %v", user, err)
	}
	w.users[user] = s
	return s
}

// step runs one input, after the tick that may be due before it, as the host does.
func (w *world) step(user string, in actor.Input) {
	s := w.state(user)
	if d := s.Deadline(); d != 0 && d <= w.now {
		w.step1(user, s, actor.Tick{Expiry: w.now})
	}
	w.step1(user, s, in)
}

func (w *world) step1(user string, s *State, in actor.Input) {
	// From the applied rows: the open batch is not in the store yet.
	// There is no Prepare, because no step may depend on it.
	rows := w.appliedRowsOf(user)
	w.counter++
	ctx := actor.Context{Now: w.now, Started: w.started, Expiry: w.now, History: w.history, Session: w.counter, Level: w.level, Era: w.era, OutboxFull: w.outboxFull, Rows: rows}
	unloaded := stepUnloaded(ctx, s, in)
	out := s.Step(ctx, in)
	if out.Err != nil {
		w.fail("step: %v", out.Err)
	}
	if unloaded != nil && outputText(*unloaded) != outputText(out) {
		w.fail("%s disconnects with %s, but unloaded with %s", user, outputText(out), outputText(*unloaded))
	}
	p := pending{user: user, out: actor.Output{Lazy: out.Lazy, Effects: slices.Clone(out.Effects)}}
	for _, m := range out.Mutations {
		b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
		if err != nil {
			w.fail("a mutation cannot be encoded: %v", err)
		}
		p.encoded = append(p.encoded, b)
		p.out.Mutations = append(p.out.Mutations, proto.CloneOf(m)) // the scratch is used again
		w.trace("%s| %s", user, traceMutation(m))
	}
	for _, e := range out.Effects {
		switch e := e.(type) {
		case actor.Ephemeral:
			w.toConn(e.Conn, e.Msg)
		case actor.Relay:
			if w.outboxFull {
				w.fail("%s relays a step while the outbox is full: %v", user, e.Step)
			}
		}
	}
	w.open = append(w.open, p)
	w.touched[user] = true
	s.Check()
}

// check a state's invariants, and that its rows give the same state.
func (w *world) check(user string) {
	s := w.users[user]
	s.Check()
	if w.unchecked {
		return
	}
	var muts []*storepb.Mutation
	for _, p := range w.open {
		if p.user == user {
			muts = append(muts, p.out.Mutations...)
		}
	}
	rows := w.rowsOf(user, muts...)
	// The reload skips the entries that the state has skipped.
	summary, _ := mailbox.RowOf(user, mailbox.Summary, nil, s.summary.unread)
	if s.summary.unread == nil {
		summary.GetRow().Value = nil
	}
	if s.summary.stored != nil {
		rows = w.rowsOf(user, append(muts, summary)...)
	}
	again, err := w.kind.load(user, rows, s.Attachments())
	if err != nil {
		w.fail("%s cannot be loaded again: %v", user, err)
		return
	}
	for peer := range s.convs.byPeer.All {
		if err := loadConv(again, peer, rows); err != nil {
			w.fail("%s cannot adopt %s again: %v", user, peer, err)
		}
	}
	for _, tb := range w.kind.tables {
		if err := reading(again, rows, func() { again.rows.All(tb.Kind) }); err != nil {
			w.fail("%s cannot read a table again: %v", user, err)
		}
		for key := range again.rows.InMemory(tb.Kind).Keys {
			if !s.rows.Knows(tb.Kind, key) {
				again.rows.InMemory(tb.Kind).Delete(key)
			}
		}
	}
	again.Check()
	if d := difference(s, again); d != "" {
		w.fail("%s in memory is not what its rows say: %s", user, d)
	}
}

// commit the open batch: rows first, then the effects in order.
func (w *world) commit() {
	open := w.open
	w.open = nil
	for _, p := range open {
		for i, m := range p.out.Mutations {
			b, _ := proto.MarshalOptions{Deterministic: true}.Marshal(m)
			if !bytes.Equal(b, p.encoded[i]) {
				w.fail("a mutation of %s changed after its step: %v", p.user, m)
			}
			w.expand(m, mapWriter{w.rows, w.ever, w.fail})
			if w.onMutation != nil {
				w.onMutation(m)
			}
		}
	}
	for _, p := range open {
		for _, e := range p.out.Effects {
			w.release(p.user, e)
		}
	}
}

// settle commits until nothing is left to do.
func (w *world) settle() {
	for len(w.open) > 0 || len(w.todo) > 0 {
		w.commit()
		if len(w.todo) > 0 {
			next := w.todo[0]
			w.todo = w.todo[1:]
			next()
		}
	}
}

// done ends a command: unless batches are held open, everything settles.
func (w *world) done() {
	if !w.holding {
		w.settle()
	}
	for user := range w.touched {
		w.check(user)
	}
	clear(w.touched)
}

func (w *world) release(user string, e actor.Effect) {
	switch e := e.(type) {
	case actor.ToConn:
		w.toConn(e.Conn, e.Msg)
	case actor.AnswerOnceRelayed:
		w.toConn(0, e.Answer)
	case actor.ReadRows:
		w.readRows(user, e)
	case actor.Relay:
		step := proto.CloneOf(e.Step)
		w.trace("%s ~> %s: %s", user, step.GetTo(), traceStep(step))
		w.todo = append(w.todo, func() { w.step(step.GetTo(), actor.Relayed{Step: step}) })
	case actor.PresenceChanged:
		w.trace("%s is now online=%t seen=%s", user, e.Online, since(e.LastSeen))
		for _, c := range w.watching(user) {
			w.toConn(c, &nodepb.Presence{User: user, Online: e.Online, LastSeen: e.LastSeen})
		}
	case actor.AddWatch:
		if w.watchers[user] == nil {
			w.watchers[user] = map[uint64]watching{}
		}
		if _, still := w.watchers[user][e.Conn]; e.Again && !still {
			return
		}
		w.watchers[user][e.Conn] = watching{e.Watcher, e.Shown}
	case actor.DropWatch:
		delete(w.watchers[user], e.Conn)
	case actor.Rewatch:
		for _, c := range slices.Sorted(maps.Keys(w.watchers[user])) {
			by := w.watchers[user][c].by
			if e.User == "" || e.User == by {
				w.todo = append(w.todo, func() {
					w.step(user, &nodepb.Watch{Origin: &nodepb.Origin{Conn: c, User: by}, Again: true})
				})
			}
		}
	}
}

// watching is a session's watch of a user.
type watching struct {
	by    string
	shown bool
}

// watching returns the sessions that are notified of a user's changes.
func (w *world) watching(user string) []uint64 {
	var out []uint64
	for c, x := range w.watchers[user] {
		if !x.shown {
			continue
		}
		out = append(out, c)
	}
	slices.Sort(out)
	return out
}

func (w *world) readRows(user string, e actor.ReadRows) {
	msg, err := e.Query.Run(w.rowsOf(user))
	if err != nil {
		w.fail("read rows: %v", err)
	}
	w.toConn(e.Conn, msg)
}

// reload one user's state, as a hibernation does.
func (w *world) reload(user string, att []actor.Attachment) {
	s, err := w.kind.load(user, w.rowsOf(user), att)
	if err != nil {
		w.fail("load %s: %v", user, err)
	}
	w.users[user] = s
	w.check(user)
}

// restart loses everything that is not in the rows, including the open batch.
func (w *world) restart() {
	w.open, w.todo = nil, nil
	for user := range w.users {
		w.reload(user, nil)
	}
	for _, c := range w.conns {
		c.closed = true
	}
	clear(w.current)
	clear(w.watchers)
}

// clock advances the time, and ticks each deadline that it passes.
func (w *world) clock(d time.Duration) {
	w.now += uint64(d.Milliseconds())
	var due []string
	for user, s := range w.users {
		if t := s.Deadline(); t != 0 && t <= w.now {
			due = append(due, user)
		}
	}
	slices.Sort(due)
	for _, user := range due {
		w.step1(user, w.users[user], actor.Tick{Expiry: w.now})
		if t := w.users[user].Deadline(); t != 0 && t <= w.now {
			w.fail("%s: deadline %d is still past after the tick at %d", user, t, w.now)
		}
	}
}

// difference between a state and the one that its rows give. Not compared are
// the volatile things: link requests, and the session and number that a final
// refusal moved a sender to (noteRefused). A deadline in memory may be early.
func difference(a, b *State) string {
	var d []string
	diff := func(what string, x, y any) {
		if !reflect.DeepEqual(x, y) && fmt.Sprint(x) != fmt.Sprint(y) { // printing is slower
			d = append(d, fmt.Sprintf("%s %v, rows say %v", what, x, y))
		}
	}
	diff("account", a.account, b.account)
	diff("seq", a.index.lastSeq, b.index.lastSeq)
	diff("time", a.index.lastTime, b.index.lastTime)
	diff("head", a.index.head, b.index.head)
	diff("bytes", a.index.bytes, b.index.bytes)
	diff("copies", a.index.copies, b.index.copies)
	for _, tb := range a.kind.tables {
		diff("table "+string(rune(tb.Kind)), maps.Collect(a.rows.InMemory(tb.Kind).All), maps.Collect(b.rows.InMemory(tb.Kind).All))
	}
	if a.acks.retry == 0 && b.deadline != 0 && (a.deadline == 0 || a.deadline > b.deadline) {
		diff("deadline", a.deadline, b.deadline)
	}
	diff("devices", describeDevices(a), describeDevices(b))
	diff("index", describeIndex(a), describeIndex(b))
	diff("parked", a.polls.parked, b.polls.parked)
	for peer, c := range a.convs.byPeer.All {
		diff("conversation with "+peer, describeConv(c), describeConv(b.convs.byPeer.Get(peer)))
		if c.sender.Behind(&b.convs.byPeer.Get(peer).sender) {
			d = append(d, "a sender is behind its row")
		}
	}
	return strings.Join(d, "; ")
}

func describeDevices(s *State) (out []string) {
	for _, d := range s.devices.list {
		out = append(out, fmt.Sprint(d.row, d.cursor, d.seen, d.spared, d.att))
	}
	return out
}

func describeIndex(s *State) (out []item) {
	for _, it := range s.index.items {
		// An entry's acked flag matters only if its conversation is in memory.
		if it.kind != itemInbound || s.convs.cached(it.peer) == nil {
			it.acked = false
		}
		out = append(out, it)
	}
	return out
}

func describeConv(c *conv) string {
	out := []string{c.sender.String()}
	for _, r := range []receipt{c.theirs, c.ours} {
		out = append(out, fmt.Sprint(r.seq, r.delivered, r.read, r.undelivered, r.silent))
	}
	return fmt.Sprint(c.lastOrder, c.delivered, c.read, c.withheld, c.receiptsPeriod, c.beforePeriod, c.silent, c.undelivered, c.open, c.entries, c.bytes, out)
}

// messageID is a short name as a stored id.
func messageID(name string) []byte {
	b := make([]byte, 16)
	copy(b, name)
	return b
}

var defaultTTL = uint64(limits.TimeToLive.Milliseconds())

// load reads a user's rows with the default settings.
func load(id string, rows actor.Rows, attachments []actor.Attachment) (*State, error) {
	return newKind(DefaultSettings(), features()).load(id, rows, attachments)
}

// reading lets fn read a user's rows outside a step.
func reading(s *State, rows actor.Rows, fn func()) error {
	s.rows.Store = rows
	fn()
	s.rows.Store = nil
	return s.rows.Err
}

func loadConv(s *State, peer string, rows actor.Rows) error {
	return reading(s, rows, func() { s.convs.get(peer) })
}
