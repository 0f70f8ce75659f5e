package client_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/client"
)

// simActions are the steps of a schedule. One that is not possible now does nothing, and returns false.
var simActions = []struct {
	weight int
	do     func(*simulation) bool
}{
	{26, (*simulation).talk},
	{14, (*simulation).change},
	{3, (*simulation).sayAndClose},
	{3, (*simulation).queueOffline},
	{2, (*simulation).call},
	{5, (*simulation).goAway},
	{7, (*simulation).comeBack},
	{3, (*simulation).restart},
	{1, (*simulation).restartNode},
	{6, (*simulation).linkDevice},
	{4, (*simulation).approveLate},
	{2, (*simulation).lose},
	{2, (*simulation).unlinkDevice},
	{2, (*simulation).logOut},
	{2, (*simulation).resetKey},
	{3, (*simulation).makeRecoveryKey},
	{3, (*simulation).backUp},
	{3, (*simulation).restore},
	{7, (*simulation).changeMembers},
	{3, (*simulation).block},
}

const mostDevices = 3 // that survive, for each user

// someDevice picks a surviving device that suits. It prefers the user whom the last change concerned.
func (s *simulation) someDevice(suits func(*simDevice) bool) *simDevice {
	if d := pick(s, those(s.devicesOf(s.focus), suits)); d != nil && s.oneIn(3) {
		return d
	}
	return pick(s, those(s.devicesOf(s.users...), suits))
}

func anyDevice(*simDevice) bool { return true }

func (s *simulation) others(u *simUser) []*simUser {
	return those(s.users, func(other *simUser) bool { return other != u })
}

// someConversation picks a user or a group. It prefers the user whom the last change concerned.
func (s *simulation) someConversation(d *simDevice) (*simUser, *simGroup) {
	u := pick(s, s.others(d.user))
	if s.focus != nil && s.focus != d.user && !s.oneIn(3) {
		u = s.focus
	}
	if g := pick(s, those(s.groups, func(g *simGroup) bool { return g.members[d.user] && g.members[u] })); g != nil && !s.oneIn(3) {
		return nil, g
	}
	return u, nil
}

func (s *simulation) write(d *simDevice, u *simUser, g *simGroup) (m *simMessage, draft client.Draft) {
	s.locked(func() {
		m = &simMessage{
			id: uuid.NewString(), text: fmt.Sprintf("m%d %s", len(s.messages), secret), from: d, user: u, group: g, queued: s.now(),
			resent: map[*simUser]bool{}, copies: map[*simDevice]*simCopy{},
		}
		m.payload = m.text
		s.messages, s.byID[m.id] = append(s.messages, m), m
		s.note("%s", m)
	})
	return m, client.Draft{ID: m.id, To: m.conversation(), Payload: []byte(m.text)}
}

// say sends a message, and waits for its result. The SDK or the server may refuse it.
func (s *simulation) say(d *simDevice, u *simUser, g *simGroup) *simMessage {
	return s.send(s.write(d, u, g))
}

func (s *simulation) send(m *simMessage, draft client.Draft) *simMessage {
	ctx, cancel := context.WithTimeout(s.t.Context(), s.patience)
	defer cancel()
	_, err := m.from.Send(ctx, draft)
	if refusal := new(client.Error); errors.As(err, &refusal) {
		s.tell("%s is refused: %v", m, refusal)
	} else if err != nil {
		s.t.Fatalf("%s: %v", m, err)
	} else if m.user != nil && !s.mayWrite(m.from.user, m.user) {
		s.t.Fatalf("%s has passed the rules", m)
	}
	return m
}

func (s *simulation) queue(d *simDevice, u *simUser, g *simGroup) *simMessage {
	return s.enqueue(s.write(d, u, g))
}

func (s *simulation) enqueue(m *simMessage, draft client.Draft) *simMessage {
	if _, err := m.from.Queue(s.t.Context(), draft); err != nil {
		s.t.Fatalf("%s: %v", m, err)
	}
	return m
}

func (s *simulation) talk() bool {
	d := s.someDevice(func(d *simDevice) bool { return d.online() && (d.approved || s.oneIn(4)) })
	if d == nil {
		return false
	}
	u, g := s.someConversation(d)
	if !s.oneIn(4) {
		s.say(d, u, g)
		return true
	}
	for range 1 + s.rng.IntN(6) { // these race with the next steps
		s.queue(d, u, g)
	}
	return true
}

// sayAndClose is a short-lived program. Its sender key may have to wait behind direct messages.
func (s *simulation) sayAndClose() bool {
	d := s.someDevice(func(d *simDevice) bool { return d.approved })
	if d == nil {
		return false
	}
	d.connect()
	for range s.rng.IntN(2) * 4 {
		s.queue(d, pick(s, s.others(d.user)), nil)
	}
	u, g := s.someConversation(d)
	s.say(d, u, g)
	d.close()
	s.tell("%s has closed right after Send", d)
	return true
}

func (s *simulation) queueOffline() bool {
	d := s.someDevice(func(d *simDevice) bool { return d.approved })
	if d == nil {
		return false
	}
	s.tell("%s writes without a network", d)
	d.disconnect()
	d.open()
	for range 1 + s.rng.IntN(3) {
		u, g := s.someConversation(d)
		s.queue(d, u, g)
	}
	return true
}

// call leaves a message for a device that is away, and then signals. The device misses more signals
// than Olm keeps keys for, and returns during the last ones.
func (s *simulation) call() bool {
	d := s.someDevice(func(d *simDevice) bool { return d.online() && d.approved })
	if d == nil {
		return false
	}
	callee := pick(s, s.devicesOf(s.others(d.user)...))
	if callee == nil {
		return false
	}
	s.tell("%s calls %s, which is offline at first", d, callee)
	callee.disconnect()
	s.say(d, callee.user, nil)
	ctx, cancel := context.WithTimeout(s.t.Context(), s.patience)
	defer cancel()
	for i := range 60 {
		if i == 50 {
			callee.connect()
		}
		_ = d.Signal(ctx, client.With(callee.user.name), []byte(secret)) // a signal may be refused or lost
	}
	return true
}

func (s *simulation) goAway() bool {
	d := s.someDevice((*simDevice).online)
	switch {
	case d == nil:
		return false
	case s.oneIn(2):
		s.tell("%s goes offline", d)
		d.disconnect()
	default:
		s.tell("%s closes", d)
		d.close()
	}
	s.focus = d.user
	return true
}

func (s *simulation) comeBack() bool {
	d := s.someDevice(func(d *simDevice) bool { return !d.online() })
	if d != nil {
		d.connect()
	}
	return d != nil
}

func (s *simulation) restart() bool {
	d := s.someDevice((*simDevice).online)
	if d != nil {
		s.tell("%s restarts", d)
		d.close()
		d.open()
	}
	return d != nil
}

func (s *simulation) restartNode() bool {
	s.tell("the node is killed, and restarts")
	s.node.kill()
	s.node.start()
	return true
}

func (s *simulation) block() bool {
	d := s.someDevice((*simDevice).online)
	if d == nil {
		return false
	}
	other := pick(s, s.others(d.user))
	if blocked := pick(s, those(s.users, d.user.blocks)); blocked != nil {
		other = blocked
	}
	s.setBlock(d, other, !d.user.blocks(other))
	s.focus = d.user
	return true
}

func (s *simulation) setBlock(d *simDevice, other *simUser, on bool) {
	verb, call := "unblocks", d.Unblock
	if on {
		verb, call = "blocks", d.Block
	}
	s.tell("%s %s %s", d, verb, other.name)
	s.must(verb, func(ctx context.Context) error { return call(ctx, other.name) })
	if d.user.blockedUntil[other] = s.now(); on {
		d.user.blockedUntil[other] = math.MaxInt64
	}
}

// found makes a group, whose first message makes it an encrypted one.
func (s *simulation) found(name string, owner *simUser, others ...*simUser) *simGroup {
	d := s.devicesOf(owner)[0]
	g := &simGroup{name: name, owner: owner, members: map[*simUser]bool{}, joins: map[*simUser][]moment{}}
	draft := client.GroupDraft{Name: name, IdempotencyKey: name}
	for _, u := range append(others, owner) {
		g.members[u], g.joins[u] = true, []moment{s.now()}
	}
	for _, u := range others {
		draft.Members = append(draft.Members, u.name)
	}
	s.tell("%s founds %s with %v", d, name, draft.Members)
	s.must("create a group", func(ctx context.Context) error {
		created, _, err := d.CreateGroup(ctx, draft)
		if err != nil {
			return err
		}
		invite, err := d.CreateInvite(ctx, created.ID, 0)
		g.id, g.invite = created.ID, invite.Token
		return err
	})
	s.groups = append(s.groups, g)
	s.say(d, nil, g)
	s.awaitChange(g, owner)
	return g
}

func (s *simulation) changeMembers() bool {
	g := pick(s, s.groups)
	u := pick(s, s.others(g.owner))
	actor := func(suits func(*simUser) bool) *simDevice {
		return pick(s, those(s.devicesOf(those(s.users, suits)...), (*simDevice).online))
	}
	own, byOther := actor(func(other *simUser) bool { return other == u }), s.oneIn(2)
	member := actor(func(other *simUser) bool { return g.members[other] && !u.blocks(other) && s.mayWrite(other, u) })
	owner := actor(func(other *simUser) bool { return other == g.owner })
	switch {
	case !g.members[u] && byOther && member != nil && !s.mayAdd(member.user, u):
		s.addInVain(member, g, u)
	case !g.members[u] && byOther && member != nil:
		s.add(member, g, u)
	case !g.members[u] && own != nil:
		s.join(own, g)
	case g.members[u] && byOther && owner != nil:
		s.remove(owner, g, u)
	case g.members[u] && own != nil && s.oneIn(2):
		s.remove(own, g, u)
	default:
		return false
	}
	s.focus = pick(s, []*simUser{u, g.owner})
	return true
}

func (s *simulation) add(d *simDevice, g *simGroup, u *simUser) {
	s.tell("%s adds %s to %s", d, u.name, g.name)
	g.members[u], g.joins[u] = true, append(g.joins[u], s.now())
	s.must("add a member", func(ctx context.Context) error { return d.AddMember(ctx, g.id, u.name) })
	s.awaitChange(g, u)
}

// addInVain is refused by privacy.groups. The message that follows must not give the user a key.
func (s *simulation) addInVain(d *simDevice, g *simGroup, u *simUser) {
	s.tell("%s tries to add %s to %s", d, u.name, g.name)
	s.must("be refused", func(ctx context.Context) error {
		err := d.AddMember(ctx, g.id, u.name)
		if err == nil {
			s.t.Fatalf("%s was added despite privacy.groups", u.name)
		}
		if refusal := new(client.Error); errors.As(err, &refusal) && refusal.Reason == client.ReasonPrivacy {
			return nil
		}
		return err
	})
	s.say(d, nil, g)
}

func (s *simulation) join(d *simDevice, g *simGroup) {
	s.tell("%s joins %s by invitation", d, g.name)
	g.members[d.user], g.joins[d.user] = true, append(g.joins[d.user], s.now())
	s.must("join", func(ctx context.Context) error { return d.JoinGroup(ctx, g.id, g.invite) })
	if !s.oneIn(3) {
		s.say(d, nil, g)
	}
	s.awaitChange(g, d.user)
}

func (s *simulation) remove(d *simDevice, g *simGroup, u *simUser) {
	s.tell("%s removes %s from %s", d, u.name, g.name)
	g.members[u] = false
	s.must("remove a member", func(ctx context.Context) error {
		if err := d.RemoveMember(ctx, g.id, u.name); d.user != u || !errors.Is(err, client.ErrPermissionDenied) {
			return err
		}
		return nil // an attempt without an answer has succeeded
	})
	s.awaitChange(g, u)
}

// awaitChange waits until a tap has seen the event of a change, whose order the judge needs.
func (s *simulation) awaitChange(g *simGroup, u *simUser) {
	want := 2 * len(g.joins[u])
	if g.members[u] {
		want--
	}
	s.await(func() []string {
		return unless(len(s.changesOf(g, u, math.MaxUint64)) == want, "no device got the event for %s in %s", u.name, g.name)
	})
}

// sendAgain taps each message that a device cannot read because its user's account key has changed.
func (s *simulation) sendAgain() {
	for _, m := range s.messages {
		for _, u := range s.others(m.from.user) {
			due := false
			s.locked(func() {
				told := m.from.unreadable[readerOf{m.id, u.name}]
				due = !m.isMoot() && !s.sameKey(m, u) && s.canResend(m, u) && told != 0 && !m.from.forgot(told, told) &&
					slices.ContainsFunc(s.devicesOf(u), func(d *simDevice) bool {
						c := m.copies[d]
						if c == nil || m.from.forgot(c.arrived, s.now()) {
							return false // a restore may have taken the device's report (docs/limits.md)
						}
						return c.read == 0 && !c.forgotten
					})
			})
			if m.resent[u] = due; due {
				s.tell("%s is sent again to %s", m, u.name)
				s.must(fmt.Sprintf("send %s again to %s", m, u.name), func(ctx context.Context) error { return m.from.SendAgain(ctx, m.id, u.name) })
			}
		}
	}
}

// lastWords sends a message in each of a device's conversations. Every device must read it, and its
// receipt covers all earlier messages.
func (s *simulation) lastWords(d *simDevice) {
	var words []*simMessage
	for _, u := range s.others(d.user) {
		if s.mayWrite(d.user, u) {
			words = append(words, s.queue(d, u, nil))
		} else {
			s.say(d, u, nil)
		}
	}
	for _, g := range those(s.groups, func(g *simGroup) bool { return g.members[d.user] }) {
		words = append(words, s.queue(d, nil, g))
	}
	s.await(func() (list []string) {
		for _, m := range words {
			m.toAll = true
			list = append(list, unless(m.order != 0, "%s was not accepted, though nothing is in the way", m)...)
		}
		return list
	})
}
