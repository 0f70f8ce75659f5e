package host

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// pushChat is a chat that records the push jobs of its users. Ann, Bob and Cat are in the team,
// and Bob's phone has a target.
type pushChat struct {
	*chat
	ann, bob, cat *phone
	jobs          []*storepb.PushJob
	losePush      bool // members do not get what a branch pushes
}

type recordingUser struct {
	*user.State
	chat *pushChat
}

func (u recordingUser) loses(in actor.Input) bool {
	switch in.(type) {
	case group.Push, group.Offer, group.Wake:
		return u.chat.losePush
	}
	return false
}

func (u recordingUser) Prepare(in actor.Input, rows actor.Rows) error {
	if u.loses(in) {
		return nil
	}
	return u.State.Prepare(in, rows)
}

func (u recordingUser) Step(ctx actor.Context, in actor.Input) actor.Output {
	if u.loses(in) {
		return actor.Output{}
	}
	out := u.State.Step(ctx, in)
	out.Effects = slices.DeleteFunc(out.Effects, func(e actor.Effect) bool {
		j, ok := e.(actor.Enqueue)
		if ok {
			body := &storepb.PushJob{}
			if err := body.UnmarshalVT(j.Job.GetBody()); err != nil || j.Queue != job.Push || j.Job.GetDestination() != "fcm" || j.Job.GetExpires() != body.GetExpires() {
				u.chat.t.Errorf("job %v: %v", j, err)
			}
			u.chat.jobs = append(u.chat.jobs, body)
		}
		return ok
	})
	return out
}

func newPushChat(t *testing.T) *pushChat {
	c := &pushChat{chat: newChat(t, 1000)}
	users := c.shards[1].cfg.Kinds.Of("ann1") // all shards share the table
	load := users.Load
	users.Load = func(id string, rows actor.Rows, attachments []actor.Attachment) (actor.Core, error) {
		core, err := load(id, rows, attachments)
		state, _ := core.(*user.State)
		return recordingUser{state, c}, err
	}
	phones := c.team("ann1", "bob2", "cat2")
	c.ann, c.bob, c.cat = phones[0], phones[1], phones[2]
	c.bob.setTarget(fcmTarget("first"))
	return c
}

func fcmTarget(token string) *storepb.PushTarget {
	return &storepb.PushTarget{Destination: "fcm", Service: &storepb.PushTarget_Fcm{Fcm: &storepb.FcmTarget{Token: token}}}
}

// request is a REST call of the device to its own user.
func (p *phone) request(ask *nodepb.Ask) *nodepb.Answer {
	p.chat.t.Helper()
	ask.Asker, ask.Device = p.origin.GetUser(), p.origin.GetDevice()
	return p.chat.ask(ask.GetAsker(), ask)
}

func (p *phone) setTarget(target *storepb.PushTarget) {
	p.chat.must(p.request(&nodepb.Ask{Body: &nodepb.Ask_SetPushTarget{SetPushTarget: &nodepb.SetPushTarget{Target: target}}}))
}

func (p *phone) mute(m *nodepb.SetMute) *nodepb.Fault {
	return p.request(&nodepb.Ask{Body: &nodepb.Ask_SetMute{SetMute: m}}).GetFault()
}

func (p *phone) block(user string) {
	p.chat.must(p.request(&nodepb.Ask{Body: &nodepb.Ask_SetBlock{SetBlock: &nodepb.SetBlock{User: user, Blocked: true}}}))
}

// sendTo sends a message with options, and returns the answer.
func (p *phone) sendTo(to string, options ...func(*nodepb.Send)) *nodepb.Sent {
	p.chat.t.Helper()
	ask := p.message("hi", 0)
	for _, set := range options {
		set(ask.GetSend())
	}
	ask.Asker, ask.Generation = p.origin.GetUser(), ask.GetSend().GetOrigin().GetGeneration()
	p.chat.now++
	return p.chat.must(p.chat.ask(to, ask)).GetSent()
}

func withPush(push clientpb.Send_Push) func(*nodepb.Send) {
	return func(m *nodepb.Send) { m.Push = uint32(push) }
}

func asControl(m *nodepb.Send) { m.Kind = uint32(clientpb.Kind_CONTROL) }

func forOneSecond(m *nodepb.Send) { m.Ttl = 1000 }

// expectPushes checks the jobs since the last call, and returns the last one.
func (c *pushChat) expectPushes(want ...string) (last *storepb.PushJob) {
	c.t.Helper()
	c.rest()
	var got []string
	for _, last = range c.jobs {
		got = append(got, fmt.Sprintf("%s/%d %s", last.GetUser(), last.GetDevice(), last.GetConversation()))
		if last.GetBadgeOnly() {
			got[len(got)-1] += "badge"
		} else if last.GetCall() {
			got[len(got)-1] += " call"
		} else if last.GetUrgent() {
			got[len(got)-1] += " urgent"
		}
	}
	if c.jobs = nil; !slices.Equal(got, want) {
		c.t.Fatalf("pushes %q, want %q", got, want)
	}
	return last
}

func (c *pushChat) stillDue(j *storepb.PushJob) *nodepb.PushView {
	return c.must(c.ask(j.GetUser(), &nodepb.Ask{Body: &nodepb.Ask_GetPush{GetPush: &nodepb.GetPush{Job: j}}})).GetPush()
}

// fetch connects, acks everything and disconnects.
func (p *phone) fetch() {
	p.connect()
	p.chat.rest()
	p.ack()
	p.disconnect()
	p.chat.rest()
}

func TestPushOncePerBurst(t *testing.T) {
	c := newPushChat(t)
	for range 20 {
		c.ann.sendTo("bob2")
	}
	first := c.expectPushes("bob2/1 ann1")
	if view := c.stillDue(first); view.GetTarget().GetFcm().GetToken() != "first" || view.GetBadge() != 20 {
		t.Fatalf("the handler is told %v", view)
	}
	c.crash(2)
	c.jump(limits.PushBurst)
	c.expectPushes()

	// Another conversation waits for the end of the burst, unless it is urgent.
	c.ann.sendTo("bob2")
	c.cat.sendTo("bob2")
	c.cat.sendTo("bob2")
	c.expectPushes("bob2/1 ann1")
	c.jump(limits.PushBurst)
	c.expectPushes("bob2/1 cat2")
	c.cat.sendTo("bob2", withPush(clientpb.Send_URGENT))
	c.cat.sendTo("bob2", withPush(clientpb.Send_URGENT))
	urgent := c.expectPushes("bob2/1 cat2 urgent")
	if c.stillDue(first).GetTarget() != nil || c.stillDue(urgent).GetTarget() == nil {
		t.Fatal("a job other than the newest is due")
	}

	// An ack ends the burst and the earlier jobs.
	c.bob.fetch()
	if view := c.stillDue(urgent); view.GetTarget() != nil {
		t.Fatalf("after the ack the handler is told %v", view)
	}
	c.cat.sendTo("bob2")
	announced := c.expectPushes("bob2/1 cat2")

	// The device fetches the announced message, and falls asleep just before the next.
	c.cat.sendTo("bob2")
	c.must(c.bob.request(&nodepb.Ask{Body: &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: announced.GetSeq()}}}))
	c.jump(limits.PushDelay)
	c.expectPushes("bob2/1 cat2")
}

// The badge that follows a burst must not take the place of the burst's alert at Apple.
func TestBadgeKnowsOfAnUnackedAlert(t *testing.T) {
	c := newPushChat(t)
	target := fcmTarget("second")
	target.Badges = true
	c.bob.setTarget(target)
	c.ann.sendTo("bob2")
	c.ann.sendTo("bob2")
	c.expectPushes("bob2/1 ann1")
	c.jump(limits.PushBurst)
	c.jump(limits.BadgeDelay)
	badge := c.expectPushes("bob2/1 badge")
	if view := c.stillDue(badge); view.GetTarget() == nil || !view.GetAlertWaits() {
		t.Fatalf("before the ack the handler is told %v", view)
	}
	c.bob.fetch()
	if view := c.stillDue(badge); view.GetTarget() == nil || view.GetAlertWaits() {
		t.Fatalf("after the ack the handler is told %v", view)
	}
}

func TestPushToAConnectedDevice(t *testing.T) {
	for name, test := range map[string]struct {
		then func(c *pushChat)
		want []string
	}{
		"acks in time": {func(c *pushChat) { c.bob.ack(); c.jump(time.Minute) }, nil},
		"never acks":   {func(c *pushChat) { c.jump(limits.PushDelay) }, []string{"bob2/1 ann1"}},
		"disconnects":  {func(c *pushChat) { c.bob.disconnect() }, []string{"bob2/1 ann1"}},
		"leader dies":  {func(c *pushChat) { c.crash(2); c.jump(0) }, []string{"bob2/1 ann1"}},
		"is muted":     {func(c *pushChat) { c.bob.mute(&nodepb.SetMute{Peer: "ann1", Muted: true}); c.jump(time.Minute) }, nil},
		"reads without an ack": {func(c *pushChat) {
			c.must(c.bob.request(&nodepb.Ask{Body: &nodepb.Ask_Read{Read: &nodepb.Read{Peer: "ann1", Order: 1}}}))
			c.jump(limits.PushDelay)
			c.crash(2)
			c.jump(0)
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := newPushChat(t)
			c.bob.connect()
			c.rest()
			c.ann.sendTo("bob2")
			c.expectPushes()
			test.then(c)
			c.expectPushes(test.want...)
		})
	}
}

func TestPushWaitsForALongPoll(t *testing.T) {
	c := newPushChat(t)
	c.bob.fetch()
	c.start("bob2", &nodepb.Ask{Asker: "bob2", Device: 1, Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 10, Park: &nodepb.Park{Conn: 1 << 20}}}})
	c.jump(20 * time.Second)
	c.ann.sendTo("bob2")
	c.ann.sendTo("bob2") // between two polls
	c.expectPushes()
	c.jump(limits.PushDelay)
	c.expectPushes("bob2/1 ann1")
}

func TestWhatCausesNoPush(t *testing.T) {
	for _, to := range []string{"bob2", team} {
		c := newPushChat(t)
		conversation := map[string]string{"bob2": "ann1", team: team}[to]
		c.ann.sendTo(to, withPush(clientpb.Send_NONE))
		c.ann.sendTo(to, asControl)
		c.bob.sendTo(to)
		c.bob.block("cat2")
		c.cat.sendTo(to)
		c.must(c.remove("ann1", "cat2"))
		c.expectPushes()

		c.bob.mute(&nodepb.SetMute{Peer: conversation, Muted: true, Until: c.now + 200_000})
		c.jump(2 * time.Minute)
		c.ann.sendTo(to, withPush(clientpb.Send_URGENT))
		c.jump(2 * time.Minute)
		c.expectPushes()

		c.ann.sendTo(to, asControl, withPush(clientpb.Send_NORMAL), forOneSecond)
		j := c.expectPushes("bob2/1 " + conversation)
		if c.stillDue(j).GetTarget() == nil {
			t.Errorf("%s: the job is not due", to)
		}
		if c.jump(time.Second); c.stillDue(j).GetTarget() != nil {
			t.Errorf("%s: the job outlives its message", to)
		}
	}
}

// A branch activates an offline member only while that member has a target.
func TestPushToOfflineMembers(t *testing.T) {
	c := newPushChat(t)
	sleep := func() {
		c.jump(2 * time.Minute)
		c.jump(2 * time.Minute)
	}
	sleep()
	before := c.stored(2, "cat2", mailbox.Entry)
	c.ann.sendTo(team)
	if view := c.stillDue(c.expectPushes("bob2/1 " + team)); view.GetBadge() != 1 {
		t.Errorf("the handler is told %v", view)
	}
	if c.shards[2].actors.find("cat2") != nil || c.stored(2, "cat2", mailbox.Entry) != before {
		t.Error("a member without a target was activated")
	}

	// The leader dies when the branch has the message, and Bob does not.
	sleep()
	c.losePush = true
	c.ann.sendTo(team)
	c.expectPushes()
	c.losePush = false
	c.crash(2)
	c.expectPushes("bob2/1 " + team)

	// A member that joins later, with a target.
	dan := c.register("dan1")
	dan.setTarget(fcmTarget("dan"))
	c.must(c.set("ann1", "dan1", nil))
	c.bob.setTarget(nil)
	sleep()
	c.cat.sendTo(team)
	c.expectPushes("dan1/1 " + team)
	sleep()
	c.cat.sendTo(team)
	if c.expectPushes("dan1/1 " + team); c.shards[2].actors.find("bob2") != nil {
		t.Error("a member whose target is gone is still activated")
	}
}

func TestPushTargetEndsWithItsDevice(t *testing.T) {
	c := newPushChat(t)
	tablet := c.link("bob2")
	c.ann.sendTo("bob2")
	j := c.expectPushes("bob2/1 ann1")
	claimed := c.now
	tablet.setTarget(fcmTarget("tablet"))
	c.jump(time.Minute)
	c.expectPushes() // the message is older than that target

	drop := func(token string) {
		target := fcmTarget(token)
		target.Claimed = claimed
		c.must(c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_DropPushTarget{DropPushTarget: &nodepb.DropPushTarget{Device: 2, Target: target}}}))
	}
	drop("an earlier token")
	c.ann.sendTo("bob2")
	c.expectPushes("bob2/1 ann1", "bob2/2 ann1")
	drop("tablet")
	c.must(tablet.request(&nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: 1}}}))
	c.jump(time.Minute)
	c.ann.sendTo("bob2")
	c.expectPushes()
	if view, rows := c.stillDue(j), c.stored(2, "bob2", 'f')+c.stored(2, "bob2", 'z'); view.GetTarget() != nil || rows != 0 {
		t.Errorf("%d rows are left, and the handler is told %v", rows, view)
	}
}

func TestCallWakesADeviceOnce(t *testing.T) {
	c := newPushChat(t)
	ring := func(from *phone, seconds int) {
		for range seconds {
			c.tell("bob2", &nodepb.Signal{Origin: from.origin, Wake: true})
			c.jump(500 * time.Millisecond)
		}
	}
	c.tell("bob2", &nodepb.Signal{Origin: c.ann.origin})
	c.expectPushes()
	ring(c.ann, 15)
	if j := c.expectPushes("bob2/1 ann1 call"); c.stillDue(j).GetTarget() == nil {
		t.Error("the call is not due")
	}

	c.jump(limits.CallGap)
	c.bob.connect()
	c.rest()
	ring(c.ann, 4)
	c.expectPushes()
	ring(c.ann, 2)
	c.expectPushes("bob2/1 ann1 call")

	c.bob.disconnect()
	c.bob.block("cat2")
	c.bob.mute(&nodepb.SetMute{Peer: "ann1", Muted: true})
	c.jump(5 * time.Minute)
	ring(c.ann, 1)
	ring(c.cat, 1)
	c.expectPushes()
}

// A member that has muted a group for good needs no notification, so its branch lets it sleep.
func TestMutedMemberIsNotActivated(t *testing.T) {
	c := newPushChat(t)
	send := func() (activated bool) {
		c.jump(2 * time.Minute)
		c.jump(2 * time.Minute)
		c.ann.sendTo(team)
		return c.shards[2].actors.find("bob2") != nil
	}
	c.bob.mute(&nodepb.SetMute{Peer: team, Muted: true})
	if send() {
		t.Error("a muted member was activated")
	}
	c.bob.mute(&nodepb.SetMute{Peer: team})
	connect(c.chat, c.bob)
	c.bob.expect("CREATED", "hi")
	c.bob.disconnect()
	c.expectPushes()
	send()
	c.expectPushes("bob2/1 " + team)

	c.bob.mute(&nodepb.SetMute{Peer: team, Muted: true, Until: c.now + 1000})
	send()
	c.expectPushes("bob2/1 " + team)
}
