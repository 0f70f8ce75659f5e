//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Three members talk over every kind of connection. One is offline at first, and the
// server is killed before she comes.
func TestGroupConversation(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	tokens := s.people(2, "alice", "bob", "carol")
	device := func(name string) *groupDevice { return s.groupDevice(t, tokens[name]) }
	alice, tablet := device("alice/1").byWebSocket(), device("alice/2").byWebSocket()
	bob, bobPolling := device("bob/1").byEvents(), device("bob/2").byPolling()

	id, path := alice.create("bob", "carol")
	alice.write(`{"ref":2,"send":%s}`, groupMessage(id, "hi"))
	alice.await("%s sent 2", id)
	reply := groupMessage(id, "hello")
	bob.do("POST /v1/messages", reply, nil)
	created, hi, hello := "1 alice created", "2 alice: hi", "3 bob: hello"
	alice.expect(id, created, hello)
	bob.expect(id, created, hi)
	tablet.expect(id, created, hi, hello)
	bobPolling.expect(id, created, hi, hello)

	alice.write(`{"typing":{"conversation":{"group":%q},"on":true}}`, id)
	bob.await("%s typing alice", id)

	bob.ack()
	alice.gets(path+"/receipts?order=2", `{"delivered":["bob"],"read":[]}`)
	bob.refused("not_found", "GET"+path+"/receipts?order=2", "")
	if early := fmt.Sprintf("%s delivered 2 by %[1]s", id); slices.Contains(alice.told(), early) {
		t.Error("the message counts as delivered to all while carol is offline")
	}

	s.kill()
	s.restart()
	var again sentFrame
	if bob.do("POST /v1/messages", reply, &again); !again.Duplicate || again.Order != 3 {
		t.Errorf("a retry after the crash: %+v", again)
	}
	alice, tablet, bob = device("alice/1").byWebSocket(), device("alice/2").byWebSocket(), device("bob/1").byWebSocket()
	carol := device("carol/1").byWebSocket()
	carol.expect(id, created, hi, hello)
	carol.ack()
	alice.await("%s delivered 2 by %[1]s", id)
	carol.read(id, 3)
	alice.gets(path+"/receipts?order=2", `{"delivered":["bob","carol"],"read":["carol"]}`)
	bob.read(id, 2)
	alice.await("%s read 2 by %[1]s", id)
	alice.read(id, 3)
	tablet.await("%s read 3 by alice", id)
	bob.await("%s read 3 by %[1]s", id)

	carol.say(id, "late")
	late := "4 carol: late"
	bob.expect(id, late) // he acked the rest before the crash
	alice.expect(id, created, hello, late)
	device("carol/2").byPolling().expect(id, created, hi, hello, late)
	alice.history(id, created, hi, hello, late)
}

// groupCast is a new server with four users.
type groupCast struct {
	walk                    *walk
	alice, bob, carol, dave *groupDevice
}

// The cases in which a change of membership could surprise.
func TestGroupMembership(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*testing.T, groupCast){
		"nothing before joining or after removal": readsOnlyWhileAMember,
		"the owner leaves":                        ownerLeaves,
		"adding someone who blocked the adder":    addingIsBlocked,
		"adding twice":                            addingTwice,
		"two admins race":                         adminsRace,
		"a deleted name is registered again":      nameIsRegisteredAgain,
		"invitations":                             joiningByInvitation,
		"only admins send and add":                onlyAdmins,
	} {
		t.Run(name, func(t *testing.T) {
			s := startServer(t, "--shards", "4", "--rate-requests", "10000/10000")
			w := &walk{t: t, witness: witness(t), server: s}
			tokens := s.people(1, "bob", "carol", "dave")
			w.register(t, "alice") // with a password, so that she can delete her account
			device := func(token string) *groupDevice { return s.groupDevice(t, token) }
			run(t, groupCast{w, device(w.login(t, "alice")), device(tokens["bob/1"]), device(tokens["carol/1"]), device(tokens["dave/1"])})
		})
	}
}

// Bob is connected throughout, and carol connects only at the end. Both get the same.
func readsOnlyWhileAMember(_ *testing.T, c groupCast) {
	c.bob.byWebSocket()
	id, path := c.alice.create()
	c.alice.say(id, "before")
	c.alice.do("PUT"+path+"/members/bob", "", nil)
	c.alice.do("PUT"+path+"/members/carol", "", nil)
	c.alice.say(id, "during")
	c.carol.history(id, "4 alice added carol", "5 alice: during")
	c.alice.do("DELETE"+path+"/members/carol", "", nil)
	c.bob.do("DELETE"+path+"/members/bob", "", nil)
	c.alice.say(id, "after")

	c.carol.refused("permission_denied", "GET"+path+"/messages", "")
	c.carol.refused("permission_denied", "POST /v1/messages", groupMessage(id, "no"))
	c.carol.gets(" /v1/groups", `"groups":[]`)
	c.bob.write(`{"ref":2,"send":%s}`, groupMessage(id, "no"))
	c.bob.await("error permission_denied")

	// Adding them again ends the wait for anything that they should not get.
	c.alice.do("PUT"+path+"/members/bob", "", nil)
	c.alice.do("PUT"+path+"/members/carol", "", nil)
	c.bob.expect(id, "3 alice added bob", "4 alice added carol", "5 alice: during", "6 alice removed carol", "7 bob removed bob", "9 alice added bob", "10 alice added carol")
	c.carol.byWebSocket().expect(id, "4 alice added carol", "5 alice: during", "6 alice removed carol", "10 alice added carol")
	c.carol.history(id, "10 alice added carol")
}

func ownerLeaves(_ *testing.T, c groupCast) {
	id, path := c.alice.create("bob")
	c.alice.do("PUT"+path+"/members/dave", "", nil)
	c.alice.do("PUT"+path+"/members/carol", `{"role":"ADMIN"}`, nil)
	c.alice.refused("failed_precondition", "PUT"+path+"/members/alice", `{"role":"MEMBER"}`)
	c.alice.do("DELETE"+path+"/members/alice", "", nil)
	c.carol.gets(path, `"role":"OWNER"`) // an admin comes before older members
	c.carol.do("DELETE"+path+"/members/carol", "", nil)
	c.bob.do("PUT"+path+"/members/dave", `{"role":"OWNER"}`, nil)
	c.dave.do("DELETE"+path+"/members/bob", "", nil)
	c.dave.do("DELETE"+path+"/members/dave", "", nil)
	c.dave.refused("not_found", "GET"+path, "")
	c.dave.byEvents().expect(id, "2 alice added dave", "3 alice added carol", "4 alice removed alice", "5 roleChanged carol=OWNER",
		"6 carol removed carol", "7 roleChanged bob=OWNER", "8 bob roleChanged dave=OWNER bob=ADMIN", "9 dave removed bob", "10 dave deleted")
}

func addingIsBlocked(t *testing.T, c groupCast) {
	c.bob.do("PUT /v1/users/bob/blocks/alice", "", nil)
	var out struct {
		Group       string
		MemberCount int
		NotAdded    []struct{ User, Code string }
	}
	c.alice.do("POST /v1/groups", `{"members":["bob","carol","nobody"]}`, &out)
	if got := fmt.Sprint(out.MemberCount, out.NotAdded); got != "2 [{bob permission_denied} {nobody not_found}]" {
		t.Errorf("members and notAdded: %s", got)
	}
	path := " /v1/groups/" + out.Group
	c.alice.refused("permission_denied", "PUT"+path+"/members/bob", "")
	c.alice.refused("not_found", "PUT"+path+"/members/nobody", "")
	c.carol.do("PUT"+path+"/members/bob", "", nil)
	c.alice.say(out.Group, "a block does not filter a group")
	c.bob.byPolling().expect(out.Group, "2 carol added bob", "3 alice: a block does not filter a group")
}

func addingTwice(_ *testing.T, c groupCast) {
	id, path := c.alice.create("bob", "bob", "alice")
	c.alice.do("PUT"+path+"/members/carol", `{"role":"ADMIN"}`, nil)
	c.bob.do("PUT"+path+"/members/carol", "", nil)
	c.alice.do("DELETE"+path+"/members/dave", "", nil)
	c.alice.history(id, "1 alice created", "2 alice added carol")
	c.bob.gets(path+"/members", `[{"role":"OWNER","user":"alice"},{"role":"MEMBER","user":"bob"},{"role":"ADMIN","user":"carol"}]`)
}

// Two admins add the same user and rename the group at once. The log decides, once.
func adminsRace(t *testing.T, c groupCast) {
	watcher := c.alice.byWebSocket()
	for range 5 {
		id, path := c.alice.create()
		c.alice.do("PUT"+path+"/members/bob", `{"role":"ADMIN"}`, nil)
		c.alice.do("PUT"+path+"/members/carol", `{"role":"ADMIN"}`, nil)
		race := func(call string, body func(admin string) string) {
			var both sync.WaitGroup
			for name, admin := range map[string]*groupDevice{"bob": c.bob, "carol": c.carol} {
				both.Go(func() {
					if err := admin.try(call, body(name), nil); err != nil {
						t.Errorf("%s by %s: %v", call, name, err)
					}
				})
			}
			both.Wait()
		}
		race("PUT"+path+"/members/dave", func(string) string { return "" })
		race("PATCH"+path, func(admin string) string { return fmt.Sprintf(`{"name":%q}`, admin) })
		race("DELETE"+path+"/members/dave", func(string) string { return "" })
		c.bob.refused("permission_denied", "DELETE"+path+"/members/carol", "")

		var group struct{ Name, Order string }
		c.alice.do("GET"+path, "", &group)
		log := c.alice.log(id)
		if group.Order != "7" || len(log) != 7 || !strings.HasSuffix(log[3], "added dave") ||
			log[5] != fmt.Sprintf("6 %s updated %[1]s", group.Name) || !strings.HasSuffix(log[6], "removed dave") {
			t.Fatalf("%+v after %q", group, log)
		}
		watcher.expect(id, log...)
	}
}

// The owner deletes her account. Whoever takes the name next gets nothing of hers.
func nameIsRegisteredAgain(t *testing.T, c groupCast) {
	create := func(token string) string {
		return fmt.Sprint(c.walk.ask(t, 201, "POST /v1/groups", token, `{"members":["bob"]}`, "Idempotency-Key: k")["group"])
	}
	id := create(c.alice.rest.token)
	path := " /v1/groups/" + id
	c.bob.say(id, "secret")
	c.alice.do("DELETE /v1/users/alice", fmt.Sprintf(`{"password":%q}`, password), nil)
	c.walk.register(t, "alice")
	stranger := c.walk.server.groupDevice(t, c.walk.login(t, "alice")).byWebSocket()
	stranger.refused("permission_denied", "GET"+path+"/messages", "")
	stranger.refused("permission_denied", "POST /v1/messages", groupMessage(id, "no"))
	stranger.gets(" /v1/groups", `"groups":[]`)
	c.alice.refused("unauthenticated", "GET"+path, "")
	if create(stranger.rest.token) == id {
		t.Error("the key of the deleted account names its group for the new one")
	}

	c.bob.gets(path+"/members", `[{"role":"OWNER","user":"bob"}]`)
	c.bob.do("PUT"+path+"/members/alice", "", nil)
	c.bob.say(id, "welcome")
	stranger.expect(id, "5 bob added alice", "6 bob: welcome")
}

func joiningByInvitation(t *testing.T, c groupCast) {
	id, path := c.alice.create()
	var codes []string
	invite := func(by *groupDevice, body string) (code, join string) {
		var out struct{ Code string }
		by.do("POST"+path+"/invites", body, &out)
		codes = append(codes, out.Code)
		return out.Code, fmt.Sprintf(`{"code":%q}`, out.Code)
	}
	_, expired := invite(c.alice, `{"ttl":"1ms"}`)
	code, join := invite(c.alice, "")
	c.bob.do("PUT /v1/users/bob/blocks/alice", "", nil) // joining is his own choice
	for _, d := range []*groupDevice{c.bob, c.bob, c.carol} {
		d.do("POST"+path+"/join", join, nil)
	}
	c.bob.gets(" /v1/groups", id)
	c.bob.refused("permission_denied", "DELETE"+path+"/invites/"+code, "")
	c.alice.do("DELETE"+path+"/invites/"+code, "", nil)
	_, carols := invite(c.carol, "")
	c.alice.do("DELETE"+path+"/members/carol", "", nil)
	_, bobs := invite(c.bob, "")
	c.alice.do("PATCH"+path, `{"whoMayAdd":"ADMINS"}`, nil)
	for _, body := range []string{expired, join, carols, bobs, `{"code":"guess"}`} {
		c.dave.refused("permission_denied", "POST"+path+"/join", body)
	}
	c.alice.history(id, "1 alice created", "2 bob added bob", "3 carol added carol", "4 alice removed carol", "5 alice updated Climbing")
	for _, code := range codes {
		if strings.Contains(c.walk.server.logged(), code) {
			t.Error("the log holds an invitation code")
		}
	}
}

func onlyAdmins(_ *testing.T, c groupCast) {
	id, path := c.alice.create("bob")
	c.bob.refused("permission_denied", "PATCH"+path, `{"name":"Mine"}`)
	c.alice.do("PATCH"+path, `{"whoMaySend":"ADMINS","whoMayAdd":"ADMINS"}`, nil)
	c.bob.refused("permission_denied", "POST /v1/messages", groupMessage(id, "no"))
	c.bob.refused("permission_denied", "PUT"+path+"/members/carol", "")
	c.bob.refused("permission_denied", "POST"+path+"/invites", "")
	c.alice.do("PUT"+path+"/members/bob", `{"role":"ADMIN"}`, nil)
	c.bob.say(id, "yes")
	c.bob.do("PUT"+path+"/members/carol", "", nil)
	c.bob.refused("permission_denied", "DELETE"+path, "")
	c.alice.do("DELETE"+path, "", nil)
	c.carol.byWebSocket().expect(id, "5 bob added carol", "6 alice deleted")
}

// One call creates the largest group, of the longest ids, within the default rate and
// deadline. Every member gets a message, and its sender one receipt for all of them.
func TestGroupOf1024(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	users := make([]string, 1025)
	for i := range users {
		users[i] = fmt.Sprintf("%064d", i)
	}
	var devices []*groupDevice
	for some := range slices.Chunk(users, 512) {
		tokens := s.people(1, some...)
		for _, user := range some {
			d := s.groupDevice(t, tokens[user+"/1"])
			d.rest.base = "http://" + s.address // the witness is too slow for thousands of calls
			devices = append(devices, d)
		}
	}
	owner := devices[0].byWebSocket()
	owner.refused("failed_precondition", "POST /v1/groups", compact(map[string]any{"members": users}))
	id, path := owner.create(users[:1024]...)
	owner.gets(path, `"memberCount":1024`)
	owner.gets(path+"/members", `"next":"`+users[1023])
	owner.refused("failed_precondition", "PUT"+path+"/members/"+users[1024], "")
	owner.say(id, "hi")

	for some := range slices.Chunk(devices[1:1024], 32) {
		var all sync.WaitGroup
		for _, d := range some {
			all.Go(func() {
				defer d.rest.http.CloseIdleConnections()
				if err := pollAndAck(d, 2); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		for _, d := range some {
			d.expect(id, "1 "+users[0]+" created", "2 "+users[0]+": hi")
		}
	}
	owner.await("%s delivered 2 by %[1]s", id)
	if told := owner.told(); len(told) != 3 { // drained, and the two halves of one receipt
		t.Errorf("the sender was told %q", told)
	}
	var who struct{ Delivered []string }
	if owner.do("GET"+path+"/receipts?order=2", "", &who); !slices.Equal(who.Delivered, users[1:1024]) {
		t.Errorf("delivered to %d members", len(who.Delivered))
	}
}

// pollAndAck receives a number of frames by long poll, and acks them.
func pollAndAck(d *groupDevice, frames int) error {
	var after uint64
	for frames > 0 {
		page, err := d.rest.poll(d.t.Context(), after, "30s")
		if err != nil || len(page.Messages) == 0 {
			return fmt.Errorf("%d frames are missing (%w)", frames, err)
		}
		for _, m := range page.Messages {
			d.receive(string(m))
		}
		frames, after = frames-len(page.Messages), page.Next
	}
	return d.rest.ack(d.t.Context(), after)
}

// Bob unlinks a device while Alice has sends queued. None is accepted until she repeats the first.
func TestGroupEpochKeepsTheOrder(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	tokens := s.people(2, "alice", "bob")
	alice, bob := s.groupDevice(t, tokens["alice/1"]).byWebSocket(), s.groupDevice(t, tokens["bob/1"]).byWebSocket()
	id, path := alice.create("bob")
	var old, current struct{ Epoch string }
	bob.do("PATCH"+path, `{"encrypted":true}`, &old)
	bob.do("DELETE /v1/devices/2", "", nil)
	alice.do("GET"+path, "", &current)

	queue := []string{groupMessage(id, "one"), groupMessage(id, "two"), groupMessage(id, "three")}
	send := func(epochs ...string) {
		for i, m := range queue {
			alice.write(`{"send":{"epoch":%q,%s}`, epochs[i], m[1:])
		}
	}
	send(old.Epoch, current.Epoch, "0")
	eventually(t, "all three are refused", func() error {
		if told := strings.Join(alice.told(), ", "); strings.Count(told, "error failed_precondition") != len(queue) {
			return fmt.Errorf("alice was told: %s", told)
		}
		return nil
	})
	send(current.Epoch, current.Epoch, current.Epoch)
	bob.expect(id, "1 alice created", "2 alice: one", "3 alice: two", "4 alice: three")
}
