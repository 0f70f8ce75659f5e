//go:build linux

package messaging

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Three members talk over every kind of connection. One is offline at first, and the
// server is killed before she comes.
func TestGroupConversation(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t)
	tokens := s.People(2, "alice", "bob", "carol")
	device := func(name string) *harness.GroupDevice { return s.GroupDevice(t, tokens[name]) }
	alice, tablet := device("alice/1").ByWebSocket(), device("alice/2").ByWebSocket()
	bob, bobPolling := device("bob/1").ByEvents(), device("bob/2").ByPolling()

	id, path := alice.Create("bob", "carol")
	alice.Write(`{"ref":2,"send":%s}`, harness.GroupMessage(id, "hi"))
	alice.Await("%s sent 2", id)
	reply := harness.GroupMessage(id, "hello")
	bob.Do("POST /v1/messages", reply, nil)
	created, hi, hello := "1 alice created", "2 alice: hi", "3 bob: hello"
	alice.Expect(id, created, hello)
	bob.Expect(id, created, hi)
	tablet.Expect(id, created, hi, hello)
	bobPolling.Expect(id, created, hi, hello)

	alice.Write(`{"typing":{"conversation":{"group":%q},"on":true}}`, id)
	bob.Await("%s typing alice", id)

	bob.Ack()
	alice.Gets(path+"/receipts?order=2", `{"delivered":["bob"],"read":[]}`)
	bob.Refused("not_found", "GET"+path+"/receipts?order=2", "")
	if early := fmt.Sprintf("%s delivered 2 by %[1]s", id); slices.Contains(alice.Told(), early) {
		t.Error("the message counts as delivered to all while carol is offline")
	}

	s.Kill()
	s.Restart()
	var again harness.SentFrame
	if bob.Do("POST /v1/messages", reply, &again); !again.Duplicate || again.Order != 3 {
		t.Errorf("a retry after the crash: %+v", again)
	}
	alice, tablet, bob = device("alice/1").ByWebSocket(), device("alice/2").ByWebSocket(), device("bob/1").ByWebSocket()
	carol := device("carol/1").ByWebSocket()
	carol.Expect(id, created, hi, hello)
	carol.Ack()
	alice.Await("%s delivered 2 by %[1]s", id)
	carol.Read(id, 3)
	alice.Gets(path+"/receipts?order=2", `{"delivered":["bob","carol"],"read":["carol"]}`)
	bob.Read(id, 2)
	alice.Await("%s read 2 by %[1]s", id)
	alice.Read(id, 3)
	tablet.Await("%s read 3 by alice", id)
	bob.Await("%s read 3 by %[1]s", id)

	carol.Say(id, "late")
	late := "4 carol: late"
	bob.Expect(id, late) // he acked the rest before the crash
	alice.Expect(id, created, hello, late)
	device("carol/2").ByPolling().Expect(id, created, hi, hello, late)
	alice.History(id, created, hi, hello, late)
}

// groupCast is a new server with four users.
type groupCast struct {
	caller                  *harness.Caller
	alice, bob, carol, dave *harness.GroupDevice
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
			s := harness.StartServer(t, "--shards", "4", "--rate-requests", "10000/10000")
			w := harness.NewCaller(t, s)
			tokens := s.People(1, "bob", "carol", "dave")
			w.Register(t, "alice") // with a password, so that she can delete her account
			device := func(token string) *harness.GroupDevice { return s.GroupDevice(t, token) }
			run(t, groupCast{w, device(w.Login(t, "alice")), device(tokens["bob/1"]), device(tokens["carol/1"]), device(tokens["dave/1"])})
		})
	}
}

// Bob is connected throughout, and carol connects only at the end. Both get the same.
func readsOnlyWhileAMember(_ *testing.T, c groupCast) {
	c.bob.ByWebSocket()
	id, path := c.alice.Create()
	c.alice.Say(id, "before")
	c.alice.Do("PUT"+path+"/members/bob", "", nil)
	c.alice.Do("PUT"+path+"/members/carol", "", nil)
	c.alice.Say(id, "during")
	c.carol.History(id, "4 alice added carol", "5 alice: during")
	c.alice.Do("DELETE"+path+"/members/carol", "", nil)
	c.bob.Do("DELETE"+path+"/members/bob", "", nil)
	c.alice.Say(id, "after")

	c.carol.Refused("permission_denied", "GET"+path+"/messages", "")
	c.carol.Refused("permission_denied", "POST /v1/messages", harness.GroupMessage(id, "no"))
	c.carol.Gets(" /v1/groups", `"groups":[]`)
	c.bob.Write(`{"ref":2,"send":%s}`, harness.GroupMessage(id, "no"))
	c.bob.Await("error permission_denied")

	// Adding Bob and Carol again sends each of them a final event. Any entry that was wrongly sent to them would arrive
	// before that event.
	c.alice.Do("PUT"+path+"/members/bob", "", nil)
	c.alice.Do("PUT"+path+"/members/carol", "", nil)
	c.bob.Expect(id, "3 alice added bob", "4 alice added carol", "5 alice: during", "6 alice removed carol", "7 bob removed bob", "9 alice added bob", "10 alice added carol")
	c.carol.ByWebSocket().Expect(id, "4 alice added carol", "5 alice: during", "6 alice removed carol", "10 alice added carol")
	c.carol.History(id, "10 alice added carol")
}

func ownerLeaves(_ *testing.T, c groupCast) {
	id, path := c.alice.Create("bob")
	c.alice.Do("PUT"+path+"/members/dave", "", nil)
	c.alice.Do("PUT"+path+"/members/carol", `{"role":"ADMIN"}`, nil)
	c.alice.Refused("failed_precondition", "PUT"+path+"/members/alice", `{"role":"MEMBER"}`)
	c.alice.Do("DELETE"+path+"/members/alice", "", nil)
	c.carol.Gets(path, `"role":"OWNER"`) // an admin comes before older members
	c.carol.Do("DELETE"+path+"/members/carol", "", nil)
	c.bob.Do("PUT"+path+"/members/dave", `{"role":"OWNER"}`, nil)
	c.dave.Do("DELETE"+path+"/members/bob", "", nil)
	c.dave.Do("DELETE"+path+"/members/dave", "", nil)
	c.dave.Refused("not_found", "GET"+path, "")
	c.dave.ByEvents().Expect(id, "2 alice added dave", "3 alice added carol", "4 alice removed alice", "5 roleChanged carol=OWNER",
		"6 carol removed carol", "7 roleChanged bob=OWNER", "8 bob roleChanged dave=OWNER bob=ADMIN", "9 dave removed bob", "10 dave deleted")
}

func addingIsBlocked(t *testing.T, c groupCast) {
	c.bob.Do("PUT /v1/users/bob/blocks/alice", "", nil)
	var out struct {
		Group       string
		MemberCount int
		NotAdded    []struct{ User, Code string }
	}
	c.alice.Do("POST /v1/groups", `{"members":["bob","carol","nobody"]}`, &out)
	if got := fmt.Sprint(out.MemberCount, out.NotAdded); got != "2 [{bob permission_denied} {nobody not_found}]" {
		t.Errorf("members and notAdded: %s", got)
	}
	path := " /v1/groups/" + out.Group
	c.alice.Refused("permission_denied", "PUT"+path+"/members/bob", "")
	c.alice.Refused("not_found", "PUT"+path+"/members/nobody", "")
	c.carol.Do("PUT"+path+"/members/bob", "", nil)
	c.alice.Say(out.Group, "a block does not filter a group")
	c.bob.ByPolling().Expect(out.Group, "2 carol added bob", "3 alice: a block does not filter a group")
}

func addingTwice(_ *testing.T, c groupCast) {
	id, path := c.alice.Create("bob", "bob", "alice")
	c.alice.Do("PUT"+path+"/members/carol", `{"role":"ADMIN"}`, nil)
	c.bob.Do("PUT"+path+"/members/carol", "", nil)
	c.alice.Do("DELETE"+path+"/members/dave", "", nil)
	c.alice.History(id, "1 alice created", "2 alice added carol")
	c.bob.Gets(path+"/members", `[{"role":"OWNER","user":"alice"},{"role":"MEMBER","user":"bob"},{"role":"ADMIN","user":"carol"}]`)
}

// Two admins add the same user and rename the group at the same time. The group's log orders the calls, and the user is
// added once.
func adminsRace(t *testing.T, c groupCast) {
	watcher := c.alice.ByWebSocket()
	for range 5 {
		id, path := c.alice.Create()
		c.alice.Do("PUT"+path+"/members/bob", `{"role":"ADMIN"}`, nil)
		c.alice.Do("PUT"+path+"/members/carol", `{"role":"ADMIN"}`, nil)
		race := func(call string, body func(admin string) string) {
			var both sync.WaitGroup
			for name, admin := range map[string]*harness.GroupDevice{"bob": c.bob, "carol": c.carol} {
				both.Go(func() {
					if err := admin.Try(call, body(name), nil); err != nil {
						t.Errorf("%s by %s: %v", call, name, err)
					}
				})
			}
			both.Wait()
		}
		race("PUT"+path+"/members/dave", func(string) string { return "" })
		race("PATCH"+path, func(admin string) string { return fmt.Sprintf(`{"name":%q}`, admin) })
		race("DELETE"+path+"/members/dave", func(string) string { return "" })
		c.bob.Refused("permission_denied", "DELETE"+path+"/members/carol", "")

		var group struct{ Name, Order string }
		c.alice.Do("GET"+path, "", &group)
		log := c.alice.Log(id)
		if group.Order != "7" || len(log) != 7 || !strings.HasSuffix(log[3], "added dave") ||
			log[5] != fmt.Sprintf("6 %s updated %[1]s", group.Name) || !strings.HasSuffix(log[6], "removed dave") {
			t.Fatalf("%+v after %q", group, log)
		}
		watcher.Expect(id, log...)
	}
}

// The owner deletes her account. Whoever takes the name next gets nothing of hers.
func nameIsRegisteredAgain(t *testing.T, c groupCast) {
	create := func(token string) string {
		return fmt.Sprint(c.caller.Ask(t, 201, "POST /v1/groups", token, `{"members":["bob"]}`, "Idempotency-Key: k")["group"])
	}
	id := create(c.alice.REST.Token)
	path := " /v1/groups/" + id
	c.bob.Say(id, "secret")
	c.alice.Do("DELETE /v1/users/alice", fmt.Sprintf(`{"password":%q}`, harness.Password), nil)
	c.caller.Register(t, "alice")
	stranger := c.caller.Server.GroupDevice(t, c.caller.Login(t, "alice")).ByWebSocket()
	stranger.Refused("permission_denied", "GET"+path+"/messages", "")
	stranger.Refused("permission_denied", "POST /v1/messages", harness.GroupMessage(id, "no"))
	stranger.Gets(" /v1/groups", `"groups":[]`)
	c.alice.Refused("unauthenticated", "GET"+path, "")
	if create(stranger.REST.Token) == id {
		t.Error("the key of the deleted account names its group for the new one")
	}

	c.bob.Gets(path+"/members", `[{"role":"OWNER","user":"bob"}]`)
	c.bob.Do("PUT"+path+"/members/alice", "", nil)
	c.bob.Say(id, "welcome")
	stranger.Expect(id, "5 bob added alice", "6 bob: welcome")
}

func joiningByInvitation(t *testing.T, c groupCast) {
	id, path := c.alice.Create()
	var codes []string
	invite := func(by *harness.GroupDevice, body string) (code, join string) {
		var out struct{ Code string }
		by.Do("POST"+path+"/invites", body, &out)
		codes = append(codes, out.Code)
		return out.Code, fmt.Sprintf(`{"code":%q}`, out.Code)
	}
	_, expired := invite(c.alice, `{"ttl":"1ms"}`)
	code, join := invite(c.alice, "")
	c.bob.Do("PUT /v1/users/bob/blocks/alice", "", nil) // joining is his own choice
	for _, d := range []*harness.GroupDevice{c.bob, c.bob, c.carol} {
		d.Do("POST"+path+"/join", join, nil)
	}
	c.bob.Gets(" /v1/groups", id)
	c.bob.Refused("permission_denied", "DELETE"+path+"/invites/"+code, "")
	c.alice.Do("DELETE"+path+"/invites/"+code, "", nil)
	_, carols := invite(c.carol, "")
	c.alice.Do("DELETE"+path+"/members/carol", "", nil)
	_, bobs := invite(c.bob, "")
	c.alice.Do("PATCH"+path, `{"whoMayAdd":"ADMINS"}`, nil)
	for _, body := range []string{expired, join, carols, bobs, `{"code":"guess"}`} {
		c.dave.Refused("permission_denied", "POST"+path+"/join", body)
	}
	c.alice.History(id, "1 alice created", "2 bob added bob", "3 carol added carol", "4 alice removed carol", "5 alice updated Climbing")
	for _, code := range codes {
		if strings.Contains(c.caller.Server.Logged(), code) {
			t.Error("the log holds an invitation code")
		}
	}
}

func onlyAdmins(_ *testing.T, c groupCast) {
	id, path := c.alice.Create("bob")
	c.bob.Refused("permission_denied", "PATCH"+path, `{"name":"Mine"}`)
	c.alice.Do("PATCH"+path, `{"whoMaySend":"ADMINS","whoMayAdd":"ADMINS"}`, nil)
	c.bob.Refused("permission_denied", "POST /v1/messages", harness.GroupMessage(id, "no"))
	c.bob.Refused("permission_denied", "PUT"+path+"/members/carol", "")
	c.bob.Refused("permission_denied", "POST"+path+"/invites", "")
	c.alice.Do("PUT"+path+"/members/bob", `{"role":"ADMIN"}`, nil)
	c.bob.Say(id, "yes")
	c.bob.Do("PUT"+path+"/members/carol", "", nil)
	c.bob.Refused("permission_denied", "DELETE"+path, "")
	c.alice.Do("DELETE"+path, "", nil)
	c.carol.ByWebSocket().Expect(id, "5 bob added carol", "6 alice deleted")
}

// One call creates the largest group, of the longest ids, within the default rate and
// deadline. Every member gets a message, and its sender one receipt for all of them.
func TestGroupOf1024(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t)
	users := make([]string, 1025)
	for i := range users {
		users[i] = fmt.Sprintf("%064d", i)
	}
	var devices []*harness.GroupDevice
	for some := range slices.Chunk(users, 512) {
		tokens := s.People(1, some...)
		for _, user := range some {
			d := s.GroupDevice(t, tokens[user+"/1"])
			d.REST.Base = "http://" + s.Address // the witness is too slow for thousands of calls
			devices = append(devices, d)
		}
	}
	owner := devices[0].ByWebSocket()
	owner.Refused("failed_precondition", "POST /v1/groups", harness.JSON(map[string]any{"members": users}))
	id, path := owner.Create(users[:1024]...)
	owner.Gets(path, `"memberCount":1024`)
	owner.Gets(path+"/members", `"next":"`+users[1023])
	owner.Refused("failed_precondition", "PUT"+path+"/members/"+users[1024], "")
	owner.Say(id, "hi")

	for some := range slices.Chunk(devices[1:1024], 32) {
		var all sync.WaitGroup
		for _, d := range some {
			all.Go(func() {
				defer d.REST.HTTP.CloseIdleConnections()
				if err := pollAndAck(d, 2); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		for _, d := range some {
			d.Expect(id, "1 "+users[0]+" created", "2 "+users[0]+": hi")
		}
	}
	owner.Await("%s delivered 2 by %[1]s", id)
	if told := owner.Told(); len(told) != 3 { // drained, and the two halves of one receipt
		t.Errorf("the sender was told %q", told)
	}
	var who struct{ Delivered []string }
	if owner.Do("GET"+path+"/receipts?order=2", "", &who); !slices.Equal(who.Delivered, users[1:1024]) {
		t.Errorf("delivered to %d members", len(who.Delivered))
	}
}

// pollAndAck receives a number of frames by long poll, and acks them.
func pollAndAck(d *harness.GroupDevice, frames int) error {
	var after uint64
	for frames > 0 {
		page, err := d.REST.Poll(d.T.Context(), after, "30s")
		if err != nil || len(page.Messages) == 0 {
			return fmt.Errorf("%d frames are missing (%w)", frames, err)
		}
		for _, m := range page.Messages {
			d.Receive(string(m))
		}
		frames, after = frames-len(page.Messages), page.Next
	}
	return d.REST.Ack(d.T.Context(), after)
}

// Bob unlinks a device, which changes the group's epoch while Alice has messages queued. The server accepts none of her
// messages until she resends the first message with the new epoch.
func TestGroupEpochKeepsTheOrder(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t)
	tokens := s.People(2, "alice", "bob")
	alice, bob := s.GroupDevice(t, tokens["alice/1"]).ByWebSocket(), s.GroupDevice(t, tokens["bob/1"]).ByWebSocket()
	id, path := alice.Create("bob")
	var old, current struct{ Epoch string }
	bob.Do("PATCH"+path, `{"encrypted":true}`, &old)
	bob.Do("DELETE /v1/devices/2", "", nil)
	alice.Do("GET"+path, "", &current)

	queue := []string{harness.GroupMessage(id, "one"), harness.GroupMessage(id, "two"), harness.GroupMessage(id, "three")}
	send := func(epochs ...string) {
		for i, m := range queue {
			alice.Write(`{"send":{"epoch":%q,%s}`, epochs[i], m[1:])
		}
	}
	send(old.Epoch, current.Epoch, "0")
	harness.Eventually(t, "all three are refused", func() error {
		if told := strings.Join(alice.Told(), ", "); strings.Count(told, "error failed_precondition") != len(queue) {
			return fmt.Errorf("alice was told: %s", told)
		}
		return nil
	})
	send(current.Epoch, current.Epoch, current.Epoch)
	bob.Expect(id, "1 alice created", "2 alice: one", "3 alice: two", "4 alice: three")
}
