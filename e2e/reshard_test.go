//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// unreadCounts returns what a device's conversation list says is unread.
func (d *groupDevice) unreadCounts() string {
	d.t.Helper()
	var list struct {
		Conversations []struct {
			Conversation map[string]string
			Unread       int
		}
	}
	d.do("GET /v1/conversations", "", &list)
	return compact(list)
}

// One cluster is restored into more shards and then into fewer. Each time the members of a group
// are at different points of its log, and a webhook receiver is down.
func TestRestoreIntoOtherShards(t *testing.T) {
	t.Parallel()
	hooks := newEventReceiver(t, 0)
	s := startServer(t, append(hooks.flags, "--webhook-events", "message.accepted", unlimitedSends)...)
	s.set("history", "forever")
	names := strings.Fields("alice bob Carol dave erin frank grace heidi")
	tokens, devices := s.people(1, names...), map[string]cursorDevice{}
	for _, name := range names {
		devices[name] = cursorDevice{s.groupDevice(t, tokens[name+"/1"])}
	}
	alice, members := devices["alice"], names[1:]
	alice.moveTo(s)
	group, path := alice.create(members...)
	channel, _ := alice.createChannel(members...)
	file := s.mediaClient(alice.rest.token).uploadText("kept")
	vault := s.mediaClient(tokens["bob/1"]).putVault(0, file)
	shop := s.backend(t, s.apiKey())
	shop.addUsers("shop")
	alice.do("POST /v1/reports", `{"user":"bob"}`, nil)
	keyed := shop.call(201, "PUT /group-keys/order:1", `{"owner":"shop"}`)["group"]
	shown, direct, accepted := []string{"1 alice created"}, []string{}, 0
	var said []string
	say := func(text string) (order uint64) {
		order, said = alice.tell(group, text), append(said, text)
		shown, accepted = append(shown, fmt.Sprintf("%d alice: %s", order, text)), accepted+1
		return order
	}

	for _, shards := range []string{"13", "2"} {
		nextEra := time.After(time.Second)
		read := say("read by bob")
		devices["bob"].moveTo(s)
		devices["bob"].read(group, read)
		devices["bob"].ack()
		devices["dave"].gets(" /v1/messages", group) // his mailbox refers to the branch
		sent := alice.tell("Carol", "waits")
		direct, accepted = append(direct, fmt.Sprintf("%d alice: waits", sent)), accepted+1
		alice.tell(channel, "before "+shards)
		accepted++
		leaver := devices[members[len(members)-1]]
		say("the leaver's last")
		alice.do("DELETE"+path+"/members/"+members[len(members)-1], "", nil)
		shown = append(shown, fmt.Sprintf("%d alice removed %s", read+2, members[len(members)-1]))
		leaversLog := slices.Clone(shown)
		members = members[:len(members)-1]
		last := say("waits")
		devices["bob"].expectOnce(group, shown...)
		devices["bob"].gets(" /v1/conversations", `"unread":2`)
		unread := map[string]string{}
		for _, name := range members {
			devices[name].gets(" /v1/conversations", fmt.Sprintf(`"%d"`, last))
			unread[name] = devices[name].unreadCounts()
		}

		saved, data := t.TempDir(), t.TempDir()
		s.ctl("backup", "--to", saved)
		s.kill()
		<-nextEra
		offline(t, 0, "number of shards is "+shards, "restore", "--from", saved, "--data", data, "--shards", shards)
		s.args[slices.Index(s.args, "--data")+1] = data
		hooks.allow(1000)
		s.restart()
		if out, _ := s.operator([]string{"status"}); !strings.Contains(out, shards+" shards") {
			t.Fatal(out)
		}
		hooks.awaitEvents(accepted) // also compares the ids with those of the refused attempts
		if got := s.ctlOutput("report", "list") + s.ctlOutput("audit"); !strings.Contains(got, "alice reports bob") || !strings.Contains(got, "name=history") {
			t.Errorf("the report or the audit log is missing: %s", got)
		}
		if got := shop.call(200, "GET /group-keys/order:1", ""); got["group"] != keyed {
			t.Errorf("the key finds %v, want %v", got, keyed)
		}

		alice.moveTo(s)
		for _, name := range members {
			if got := devices[name].unreadCounts(); got != unread[name] {
				t.Errorf("%s has %s, and had %s", name, got, unread[name])
			}
		}
		var listed struct {
			Conversations []struct {
				Conversation struct{ Group string }
				Order        uint64 `json:",string"`
			}
		}
		devices["bob"].do("GET /v1/conversations", "", &listed)
		for _, c := range listed.Conversations {
			if c.Conversation.Group == group { // the listed order is the era's floor
				devices["bob"].do("POST /v1/messages/read", fmt.Sprintf(`{"conversation":{"group":%q},"order":"%d"}`, group, c.Order), nil)
			}
		}
		if got := devices["bob"].unreadCounts(); got == unread["bob"] {
			t.Errorf("bob has read the listed order, and still has %s", got)
		}
		leaver.moveTo(s)
		last = say("restored")
		alice.tell(channel, "after "+shards)
		accepted++
		for _, name := range members {
			d := devices[name]
			d.moveTo(s)
			d.expectOnce(group, shown...)
			d.ack()
			d.read(group, last)
			d.gets(" /v1/groups/"+channel+"/messages?limit=100", `"order":"`)
		}
		leaver.expectOnce(group, leaversLog...)
		devices["Carol"].expectOnce("", direct...)
		waits := slices.Repeat([]string{"waits"}, len(direct))
		devices["Carol"].expectKept("alice", waits...)
		alice.expectKept("Carol", waits...)
		devices["dave"].expectKept(group, said...)
		alice.await(" delivered %d by Carol", sent)
		alice.await("%s read %d by %[1]s", group, last)
		s.expectStatus(409, "POST /v1/users", "", `{"user":"carol","name":"C","password":"correct horse"}`)
		s.mediaClient(tokens["bob/1"]).expectVault(vault.Version, file)
		s.mediaClient(tokens["bob/1"]).expect(file, []byte("kept"))
		users, err := s.operator([]string{"user", "list"})
		for _, name := range names {
			if strings.Count(users, "\n"+name+" ") != 1 {
				t.Errorf("%s is not listed once: %v\n%s", name, err, users)
			}
		}
		hooks.awaitEvents(accepted)
		hooks.allow(0)
		s.kill() // the members are offline again
		s.restart()
		alice.moveTo(s)
	}
	offline(t, 2, "from 1 to 4096", "restore", "--from", t.TempDir(), "--data", t.TempDir(), "--shards", "0")
}
