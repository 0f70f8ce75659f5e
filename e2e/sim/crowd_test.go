package sim

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/cryptotest"

	"github.com/rookery-im/rookery/actors/host"
	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The crowd needs more than the push delay to attach again.
const (
	crowdSize = 5 * limits.AttachWindow
	crowdLoad = 1800 * millisecond // for one of its users
)

// After a leader change, many idle sessions attach again, and that takes long. The people whose
// sessions wait behind them must notice nothing, and those who have left must not seem to be there.
func TestLeaderChangeBehindACrowd(t *testing.T) {
	t.Run("handover, four loops", func(t *testing.T) { newCrowd(t, 3).checkChange((*crowd).handOver) })
	t.Run("kill, one loop", func(t *testing.T) { newCrowd(t, 1).checkChange((*crowd).kill) })
}

// crowd is a world of one shard without faults. Its methods for the nodes work on a nil crowd too.
type crowd struct {
	*census
	leader, gateway, third *node
	people                 map[string]*device

	profile *nodepb.ProfileView // of a user who stays
	changed bool
	loads   int                    // of the crowd's users, since the change
	pushes  map[string]int         // by user, since the change
	events  map[hook.Type][]string // the users of webhooks, since the change
}

var (
	// stayers wait behind the crowd. Each gets a message at another time, or in another way.
	stayers = []string{"early", "late", "earlyMember", "lateMember", "unacked", "watched", "twoDevices"}
	// leavers close their connections as the leader changes.
	leavers = []string{"leaver", "callee"}
)

func (c *crowd) checkChange(change func(*crowd)) {
	w, t := c.world, c.t
	watcher := c.people["watcher"]
	watcher.say(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Watch{Watch: &clientpb.Watch{Users: []string{"watched", "twoDevices", "leaver"}}}})
	c.run(4 * second) // sessions and actors hibernate
	c.send("unacked")
	c.await("a delivery before the change", func() bool { return c.people["unacked"].stored > 0 })

	watcher.shown, c.changed = nil, true
	change(c)
	for _, name := range leavers {
		c.people[name].home = &node{} // which is never up
		c.people[name].hangUp("it leaves")
	}
	c.await("a new leader", func() bool { n := w.leads(1); return n != nil && n != c.leader })

	// These race with the roll call.
	c.connect("twoDevices", 2, c.third)
	c.send("leaver")
	w.call(&nodepb.Ask{User: "watched", Asker: "watcher", Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}}, func(a *nodepb.Answer) {
		c.profile = a.GetProfile()
	})
	c.people["sender"].say(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_SignalTo{SignalTo: &clientpb.SignalTo{To: with("callee"), Wake: true}}})
	c.deliver(map[string]string{"early": "early", "g_early": "earlyMember"})
	if c.loads > limits.AttachWindow {
		t.Errorf("%d of the crowd are loading, and the roll call should load none", c.loads)
	}
	c.await("the pushes to those who left", func() bool { return c.pushes["leaver"] > 0 && c.pushes["callee"] > 0 })

	c.deliver(map[string]string{"late": "late", "g_late": "lateMember"})
	c.run(2500 * millisecond) // its session hibernates again, where the scan has not been
	c.deliver(map[string]string{"late": "late"})
	if c.loads >= crowdSize {
		t.Fatal("the whole crowd has attached already, so nobody has overtaken it")
	}

	c.run(crowdSize/limits.QueuedAttaches*crowdLoad + 2*second)
	c.checkNobodyNoticed()
	t.Logf("%d users were loaded for %d idle connections", c.loads, crowdSize)
	if c.loads < crowdSize || c.loads > 2*crowdSize {
		t.Error("each should attach once, or twice if it hibernates again before the gateway's scan has ended")
	}
}

func (c *crowd) checkNobodyNoticed() {
	t, online := c.t, map[string]bool{}
	for _, p := range c.people["watcher"].shown {
		if online[p.GetUser()] = p.GetOnline(); !p.GetOnline() && p.GetUser() != "leaver" {
			t.Errorf("%s was shown offline", p.GetUser())
		}
	}
	if is, shown := online["leaver"]; is || !shown {
		t.Error("the user who left is not shown offline")
	}
	if !c.profile.GetOnline() {
		t.Errorf("the profile of a connected user is %v", c.profile)
	}
	for _, name := range stayers {
		if c.pushes[name] > 0 {
			t.Errorf("%s got a push notification", name)
		}
	}
	if users := c.events[hook.UserOnline]; len(users) > 0 {
		t.Errorf("%d users were reported as newly online, such as %s", len(users), users[0])
	}
	for _, name := range c.events[hook.UserOffline] {
		if !slices.Contains(leavers, name) {
			t.Errorf("%s was reported as offline", name)
		}
	}
}

func newCrowd(t *testing.T, seed uint64) *crowd {
	cryptotest.SetGlobalRandom(t, seed)
	w := newWorld(seed, false, func(s *shape) {
		*s = shape{nodes: 3, shards: 1, mailbox: limits.MailboxEntries, deliveries: limits.GroupDeliveries}
	})
	c := &crowd{census: censusOf(t, w), people: map[string]*device{}, pushes: map[string]int{}, events: map[hook.Type][]string{}}
	w.crowd = c
	c.start()
	c.leader = w.leads(1)
	c.gateway, c.third = w.nodes[c.leader.number%3+1], w.nodes[(c.leader.number+1)%3+1]

	for i := range crowdSize {
		name := fmt.Sprint("crowd", i)
		w.call(&nodepb.Ask{User: name, Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: name, Password: "p"}}}, func(*nodepb.Answer) {
			w.call(linkDevice(name), func(*nodepb.Answer) { c.connect(name, 1, c.gateway) })
		})
	}
	c.run(5 * second)

	for _, name := range []string{"sender", "watcher"} {
		c.addPerson(name, c.third)
	}
	for _, name := range slices.Concat(stayers, leavers) {
		c.addPerson(name, c.gateway)
		if name != "earlyMember" && name != "lateMember" { // a branch would activate them in any case
			target := &storepb.PushTarget{Service: &storepb.PushTarget_Fcm{Fcm: &storepb.FcmTarget{Token: name}}}
			w.ask(&nodepb.Ask{User: name, Asker: name, Device: 1, Body: &nodepb.Ask_SetPushTarget{SetPushTarget: &nodepb.SetPushTarget{Target: target}}})
		}
	}
	w.ask(linkDevice("twoDevices"))
	c.addGroup("g_early", "earlyMember")
	c.addGroup("g_late", "lateMember")
	c.run(second)
	for _, d := range c.people {
		d.say(&clientpb.ClientFrame{Body: &clientpb.ClientFrame_Ack{Ack: &clientpb.Ack{Seq: d.stored}}})
	}
	return c
}

func linkDevice(user string) *nodepb.Ask {
	return &nodepb.Ask{User: user, Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Name: "d", Password: "p"}}}
}

func (c *crowd) addPerson(name string, home *node) {
	c.world.enroll(name)
	c.world.ask(getDevices(name))
	c.people[name] = c.connect(name, 1, home)
}

func (c *crowd) connect(user string, number uint32, home *node) *device {
	d := newDevice(c.world, history.Device{User: user, N: number}, nil)
	d.home = home
	d.connect()
	return d
}

func (c *crowd) addGroup(id, member string) {
	w := c.world
	g := &chat{world: w, id: id, owner: "sender"}
	w.ask(g.reserve(g.owner))
	w.ask(g.reserve(member))
	create := &nodepb.CreateGroup{Settings: &storepb.GroupSettings{Name: id}, Members: []*storepb.GroupMember{{User: member, Account: w.accounts[member]}}}
	w.ask(g.request(g.owner, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: create}}))
}

// handOver also pauses the crowd's node, so that its answer to the roll call comes late.
func (c *crowd) handOver() {
	c.gateway.pause()
	c.world.after(200*millisecond, c.gateway.resume)
	group := c.leader.shards[1].group
	for _, to := range group.Status().Replicas {
		if to.Node == c.third.name {
			c.leader.post(func() { _ = group.Transfer(to.Replica) })
		}
	}
}

func (c *crowd) kill() { c.leader.crash(killed) }

func (c *crowd) send(to string) {
	send := &clientpb.Send{Id: c.world.newID(), To: with(to), Kind: clientpb.Kind_TEXT, Payload: []byte("hello")}
	c.people["sender"].say(&clientpb.ClientFrame{Ref: 1, Body: &clientpb.ClientFrame_Send{Send: send}})
}

// deliver sends to each conversation, and waits until its recipient has the message.
func (c *crowd) deliver(recipients map[string]string) {
	c.t.Helper()
	had, chats := map[string]uint64{}, slices.Sorted(maps.Keys(recipients))
	for _, to := range chats {
		had[to] = c.people[recipients[to]].stored
		c.send(to)
	}
	began := c.world.now
	for _, to := range chats {
		c.await("a delivery to "+to, func() bool { return c.people[recipients[to]].stored > had[to] })
	}
	if took := c.world.now - began; took > crowdLoad/4 {
		c.t.Errorf("the deliveries to %v took %d ms", chats, took/millisecond)
	}
}

// await allows less than the push delay.
func (c *crowd) await(what string, holds func() bool) {
	c.t.Helper()
	if !c.world.until(3*second, holds) {
		c.t.Fatalf("no end of waiting for %s: %v", what, c.world.faults)
	}
}

// lacks reports whether an actor must be loaded from the disk.
func (c *crowd) lacks(prefix []byte) bool {
	return c != nil && c.changed && bytes.Contains(prefix, []byte("crowd"))
}

// load counts a read of the disk, and returns how long it takes.
func (c *crowd) load() micros {
	if c == nil || !c.changed {
		return 0
	}
	c.loads++
	return crowdLoad
}

func (c *crowd) webhooks() *hook.Filter {
	if c == nil {
		return nil
	}
	f, err := hook.NewFilter([]string{hook.UserOnline.String(), hook.UserOffline.String()}, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	return f
}

func (c *crowd) jobRunner() host.JobRunner {
	if c == nil {
		return nil
	}
	return &jobRecorder{crowd: c, done: map[job.Queue][]uint64{}}
}

// jobRecorder counts a shard's jobs, and finishes each at once.
type jobRecorder struct {
	*crowd
	done map[job.Queue][]uint64
}

func (r *jobRecorder) Start(j job.Job) {
	r.done[j.Queue] = append(r.done[j.Queue], j.Number)
	var push storepb.PushJob
	var event storepb.WebhookEvent
	switch {
	case !r.changed:
	case j.Queue == job.Push && push.UnmarshalVT(j.GetBody()) == nil:
		r.pushes[push.GetUser()]++
	case j.Queue == job.Webhooks && event.UnmarshalVT(j.GetBody()) == nil:
		r.events[hook.Type(event.GetType())] = append(r.events[hook.Type(event.GetType())], event.GetUser())
	}
}

func (r *jobRecorder) Finished(_ uint32, queue job.Queue, most int) []uint64 {
	done := r.done[queue]
	most = min(most, len(done))
	r.done[queue] = done[most:]
	return done[:most]
}

func (*jobRecorder) SetAside(job.Ref) *storepb.Job { return nil }
func (*jobRecorder) Withdraw(job.Ref)              {}
func (*jobRecorder) Cancel(uint32)                 {}
func (r *jobRecorder) Expired(queue job.Queue) {
	r.t.Errorf("a job of the queue %v has expired", queue)
}
func (r *jobRecorder) Overflowed(queue job.Queue) { r.t.Errorf("the queue %v is full", queue) }
