package host

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/internal/oldrows"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/actors/user/pushtoken"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// chat is a world of real users, groups and branches, with a minimal gateway. The group
// lives in shard 1; users whose name ends in 2 live in shard 2.
type chat struct {
	*world
	ids      uint64 // last request, connection and message id
	answers  map[uint64]*nodepb.Answer
	accounts map[string]uint64
	phones   map[uint64]*phone // by connection
	term     uint64
	erasing  bool // a removal may take entries out of a page before it is read
}

// phone is a linked device. It records what it is shown.
type phone struct {
	chat    *chat
	origin  *nodepb.Origin // its Conn is 0 while offline
	written uint64
	pulling bool
	shown   []string
	orders  []uint64
	receipt *storepb.Receipt // the last one by the group
}

const team = "g_team"

func newChat(t testing.TB, mailboxEntries int) *chat {
	c := &chat{world: newWorld(t), answers: map[uint64]*nodepb.Answer{}, accounts: map[string]uint64{}, phones: map[uint64]*phone{}, term: 1}
	settings := user.DefaultSettings()
	settings.MailboxEntries = mailboxEntries
	kinds := append(group.Kinds(group.Settings{TimeToLive: settings.TimeToLive, Members: 5, DeliveriesPerSecond: 1000, ShardOf: shardOf}), user.Kind(settings), pushtoken.Kind())
	c.adjust = func(cfg *Config) { cfg.Kinds, cfg.Gateway = kinds, c }
	for _, r := range c.each() {
		c.adjust(&r.cfg)
		r.log = c.log()
	}
	c.loadOffTheLoop()
	c.lead(1)
	return c
}

// openOld gives a new chat the rows of an earlier release, and returns the first device of each named user.
func (c *chat) openOld(fixture string, names ...string) (phones []*phone) {
	f := oldrows.Read(c.t, fixture)
	c.now, c.ids = f.Numbers["now"], f.Numbers["ids"]
	for name, number := range f.Numbers {
		if user, ok := strings.CutPrefix(name, "account/"); ok {
			c.accounts[user] = number
		}
	}

	for _, r := range c.each() {
		clear(r.store.rows)
		for key, value := range f.Rows {
			if strings.HasPrefix(key, string(r.cfg.Space.Prefix())) {
				r.store.rows[key] = value
			}
		}
		c.crash(r.cfg.Shard)
	}

	for _, name := range names {
		phones = append(phones, &phone{chat: c, origin: &nodepb.Origin{User: name, Device: 1}})
	}
	return phones
}

// log fails the test if a shard logs an error, such as the panic of an actor.
func (c *chat) log() *slog.Logger {
	return slog.New(slog.NewTextHandler(c, &slog.HandlerOptions{Level: slog.LevelError}))
}

func (c *chat) Write(line []byte) (int, error) {
	c.t.Errorf("%s", line)
	return len(line), nil
}

// rest lets timers and lazy batches run out.
func (c *chat) rest() { c.after(900 * time.Millisecond) }

// jump moves the clock without the rounds between.
func (c *chat) jump(d time.Duration) {
	c.now += uint64(d.Milliseconds())
	for _, r := range c.each() {
		for r.Sweep(100) {
			c.loader.finish(0)
		}
	}
	c.rest()
}

// crash restarts a shard, whose sessions end.
func (c *chat) crash(shard uint32) {
	c.term++
	c.shards[shard].Follow()
	c.shards[shard].crash(c.term)
	c.shards[shard].log = c.log()
	if !c.shards[shard].Leading() {
		c.loader.finish(len(c.loader.reads) - 1)
	}
}

// start sends a request, and returns its id.
func (c *chat) start(to string, ask *nodepb.Ask) uint64 {
	c.ids++
	ask.Request, ask.User = c.ids, to
	c.tell(to, ask)
	return ask.GetRequest()
}

func (c *chat) ask(to string, ask *nodepb.Ask) *nodepb.Answer {
	c.t.Helper()
	id := c.start(to, ask)
	for range 20 {
		if c.settle(); c.answers[id] != nil {
			return c.answers[id]
		}
		c.after(30 * time.Millisecond)
	}
	c.t.Fatalf("no answer to %v", ask)
	return nil
}

func (c *chat) register(name string) *phone {
	c.now++
	c.ask(name, &nodepb.Ask{Body: &nodepb.Ask_Register{Register: &nodepb.Register{}}})
	c.accounts[name] = c.now
	return c.link(name)
}

func (c *chat) link(name string) *phone {
	a := c.ask(name, &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{}}})
	return &phone{chat: c, origin: &nodepb.Origin{User: name, Device: a.GetLinked().GetDevice()}}
}

// team registers users, and has the first create the group with the others.
func (c *chat) team(names ...string) (phones []*phone) {
	create := &nodepb.CreateGroup{}
	for i, name := range names {
		phones = append(phones, c.register(name))
		if account := c.reserve(names[0], name).GetReserved().GetAccount(); i > 0 {
			create.Members = append(create.Members, &storepb.GroupMember{User: name, Account: account})
		}
	}
	c.must(c.call(names[0], &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: create}}))
	c.rest()
	return phones
}

func (c *chat) must(a *nodepb.Answer) *nodepb.Answer {
	c.t.Helper()
	if a.GetFault() != nil {
		c.t.Fatal(a.GetFault())
	}
	return a
}

func (c *chat) reserve(by, name string) *nodepb.Answer {
	return c.ask(name, &nodepb.Ask{Asker: by, Body: &nodepb.Ask_ReserveGroup{ReserveGroup: &nodepb.ReserveGroup{Group: team}}})
}

func (c *chat) call(by string, r *nodepb.GroupRequest) *nodepb.Answer {
	r.Account = c.accounts[by]
	return c.ask(team, &nodepb.Ask{Asker: by, Body: &nodepb.Ask_Group{Group: r}})
}

// set adds a user or changes a role, as the REST API does.
func (c *chat) set(by, name string, role *storepb.GroupMember_Role) *nodepb.Answer {
	m := &nodepb.SetMember{User: name, Role: role}
	a := c.call(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: m}})
	if a.GetNeedsAccount() == nil {
		return a
	}
	if a = c.reserve(by, name); a.GetFault() != nil {
		return a
	}
	m.Account = a.GetReserved().GetAccount()
	return c.call(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: m}})
}

func (c *chat) remove(by, name string) *nodepb.Answer {
	return c.call(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: name}}})
}

func (c *chat) members(by string) (out []string) {
	a := c.call(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ListMembers{ListMembers: &nodepb.ListMembers{Limit: 10}}})
	for _, m := range a.GetGroupMembers().GetMembers() {
		out = append(out, fmt.Sprint(m.GetUser(), " ", m.GetRole()))
	}
	return out
}

// stored counts an actor's rows of one kind in a shard.
func (c *chat) stored(shard uint32, id string, kind mailbox.Kind) (n int) {
	_ = c.shards[shard].rowsOf(id).Scan(byte(kind), nil, nil, func(_, _ []byte) error { n++; return nil })
	return n
}

func (p *phone) message(text string, ttl time.Duration) *nodepb.Ask {
	c := p.chat
	c.ids++
	return &nodepb.Ask{Body: &nodepb.Ask_Send{Send: &nodepb.Send{
		Origin: &nodepb.Origin{User: p.origin.GetUser(), Device: p.origin.GetDevice()}, Account: c.accounts[p.origin.GetUser()],
		Id: append(make([]byte, 8), mailbox.U64(c.ids)...), Payload: []byte(text), Ttl: uint64(ttl.Milliseconds()),
	}}}
}

func (p *phone) send(text string) *nodepb.Answer { return p.chat.ask(team, p.message(text, 0)) }

func (p *phone) tell(in actor.Input) { p.chat.tell(p.origin.GetUser(), in) }

func (p *phone) connect() {
	c := p.chat
	c.ids++
	p.origin = &nodepb.Origin{User: p.origin.GetUser(), Device: p.origin.GetDevice(), Conn: c.ids}
	c.phones[c.ids] = p
	p.tell(&nodepb.Attach{Origin: p.origin})
}

func (p *phone) disconnect() {
	p.tell(&nodepb.Detach{Origin: p.origin})
	p.offline()
}

func (p *phone) offline() {
	delete(p.chat.phones, p.origin.GetConn())
	p.origin = &nodepb.Origin{User: p.origin.GetUser(), Device: p.origin.GetDevice()}
}

func (p *phone) ack() { p.tell(&nodepb.Ack{Origin: p.origin, Seq: p.written}) }

func (p *phone) read(order uint64) {
	p.tell(&nodepb.Read{Origin: p.origin, Peer: team, Order: order, Written: p.written})
}

func (p *phone) pull() {
	p.pulling = true
	p.tell(&nodepb.Pull{Origin: p.origin, After: p.written, MaxEntries: 3, MaxBytes: 1 << 20})
}

func (p *phone) show(e *storepb.Entry) {
	p.written = e.GetSeq()
	if m := e.GetMessage(); m != nil {
		p.shown, p.orders = append(p.shown, string(m.GetPayload())), append(p.orders, m.GetOrder())
	}
	if event := e.GetGroupEvent(); event != nil {
		p.shown, p.orders = append(p.shown, event.GetChange().String()), append(p.orders, event.GetOrder())
	}
	if e.GetReceipt().GetBy() == team {
		p.receipt = e.GetReceipt()
	}
}

// expect checks what the phone was shown since the last call.
func (p *phone) expect(want ...string) {
	p.chat.t.Helper()
	if !slices.Equal(p.shown, want) {
		p.chat.t.Fatalf("%s/%d was shown %q, want %q", p.origin.GetUser(), p.origin.GetDevice(), p.shown, want)
	}
	p.shown = nil
}

// Deliver implements Gateway.
func (c *chat) Deliver(conn uint64, msg proto.Message) {
	p := c.phones[conn]
	if a, ok := msg.(*nodepb.Answer); ok {
		c.answers[a.GetRequest()] = a
	}
	if p == nil {
		return
	}
	switch m := msg.(type) {
	case *nodepb.Attached:
		if m.GetError() != nil {
			p.offline()
			return
		}
		p.origin = proto.CloneOf(p.origin)
		p.origin.Session = m.GetSession()
		p.pull()
	case *nodepb.Page:
		for _, e := range m.GetEntries() {
			p.show(e)
		}
		if p.pulling = false; !m.GetEnd() {
			p.pull()
		}
	case *nodepb.Push:
		if c.erasing && (p.pulling || m.GetPrevious() > p.written) { // as a gateway does at a gap
			if !p.pulling {
				p.pull()
			}
			return
		}
		if m.GetPrevious() != p.written {
			c.t.Errorf("%v: a push after %d, but %d was written", p.origin, m.GetPrevious(), p.written)
		}
		p.show(m.GetEntry())
	case *nodepb.Notice:
		p.shown = append(p.shown, m.GetFrom().GetUser()+" types in "+m.GetGroup()+m.GetDraft())
	}
}

// Lost implements Gateway.
func (c *chat) Lost(conn uint64, _ string) {
	if p := c.phones[conn]; p != nil {
		p.offline()
	}
}

// Left implements Gateway.
func (c *chat) Left(shard uint32) {
	for _, p := range c.phones {
		if shardOf(p.origin.GetUser()) == shard {
			p.offline()
		}
	}
}
