//go:build linux

package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// unreadCounts returns what a device's conversation list says is unread.
func unreadCounts(d *harness.GroupDevice) string {
	d.T.Helper()
	var list struct {
		Conversations []struct {
			Conversation map[string]string
			Unread       int
		}
	}
	d.Do("GET /v1/conversations", "", &list)
	return harness.JSON(list)
}

// One cluster is restored into more shards and then into fewer. Each time the members of a group
// are at different points of its log, and a webhook receiver is down.
func TestRestoreIntoOtherShards(t *testing.T) {
	t.Parallel()
	hooks := harness.NewEventReceiver(t, 0)
	s := harness.StartServer(t, append(hooks.Flags, "--webhook-events", "message.accepted", harness.UnlimitedSends)...)
	s.Set("history", "forever")
	names := strings.Fields("alice bob Carol dave erin frank grace heidi")
	tokens, devices := s.People(1, names...), map[string]harness.CursorDevice{}
	for _, name := range names {
		devices[name] = harness.CursorDevice{GroupDevice: s.GroupDevice(t, tokens[name+"/1"])}
	}
	alice, members := devices["alice"], names[1:]
	alice.MoveTo(s)
	group, path := alice.Create(members...)
	channel, _ := alice.CreateChannel(members...)
	file := s.MediaClient(alice.REST.Token).UploadText("kept")
	vault := s.MediaClient(tokens["bob/1"]).PutVault(0, file)
	shop := s.Backend(t, s.APIKey())
	shop.AddUsers("shop")
	alice.Do("POST /v1/reports", `{"user":"bob"}`, nil)
	keyed := shop.Call(201, "PUT /group-keys/order:1", `{"owner":"shop"}`)["group"]
	shown, direct, accepted := []string{"1 alice created"}, []string{}, 0
	var said []string
	say := func(text string) (order uint64) {
		order, said = alice.Tell(group, text), append(said, text)
		shown, accepted = append(shown, fmt.Sprintf("%d alice: %s", order, text)), accepted+1
		return order
	}

	for _, shards := range []string{"13", "2"} {
		nextEra := time.After(time.Second)
		read := say("read by bob")
		devices["bob"].MoveTo(s)
		devices["bob"].Read(group, read)
		devices["bob"].Ack()
		devices["dave"].Gets(" /v1/messages", group) // his mailbox refers to the branch
		sent := alice.Tell("Carol", "waits")
		direct, accepted = append(direct, fmt.Sprintf("%d alice: waits", sent)), accepted+1
		alice.Tell(channel, "before "+shards)
		accepted++
		leaver := devices[members[len(members)-1]]
		say("the leaver's last")
		alice.Do("DELETE"+path+"/members/"+members[len(members)-1], "", nil)
		shown = append(shown, fmt.Sprintf("%d alice removed %s", read+2, members[len(members)-1]))
		leaversLog := slices.Clone(shown)
		members = members[:len(members)-1]
		last := say("waits")
		expectOnce(devices["bob"], group, shown...)
		devices["bob"].Gets(" /v1/conversations", `"unread":2`)
		unread := map[string]string{}
		for _, name := range members {
			devices[name].Gets(" /v1/conversations", fmt.Sprintf(`"%d"`, last))
			unread[name] = unreadCounts(devices[name].GroupDevice)
		}

		saved, data := t.TempDir(), t.TempDir()
		s.Ctl("backup", "--to", saved)
		s.Kill()
		<-nextEra
		harness.RunOffline(t, 0, "number of shards is "+shards, "restore", "--from", saved, "--data", data, "--shards", shards)
		s.Args[slices.Index(s.Args, "--data")+1] = data
		hooks.Allow(1000)
		s.Restart()
		if out, _ := s.Operator([]string{"status"}); !strings.Contains(out, shards+" shards") {
			t.Fatal(out)
		}
		hooks.AwaitEvents(accepted) // also compares the ids with those of the refused attempts
		if got := s.CtlOutput("report", "list") + s.CtlOutput("audit"); !strings.Contains(got, "alice reports bob") || !strings.Contains(got, "name=history") {
			t.Errorf("the report or the audit log is missing: %s", got)
		}
		if got := shop.Call(200, "GET /group-keys/order:1", ""); got["group"] != keyed {
			t.Errorf("the key finds %v, want %v", got, keyed)
		}

		alice.MoveTo(s)
		for _, name := range members {
			if got := unreadCounts(devices[name].GroupDevice); got != unread[name] {
				t.Errorf("%s has %s, and had %s", name, got, unread[name])
			}
		}
		var listed struct {
			Conversations []struct {
				Conversation struct{ Group string }
				Order        uint64 `json:",string"`
			}
		}
		devices["bob"].Do("GET /v1/conversations", "", &listed)
		for _, c := range listed.Conversations {
			if c.Conversation.Group == group { // the listed order is the era's floor
				devices["bob"].Do("POST /v1/messages/read", fmt.Sprintf(`{"conversation":{"group":%q},"order":"%d"}`, group, c.Order), nil)
			}
		}
		if got := unreadCounts(devices["bob"].GroupDevice); got == unread["bob"] {
			t.Errorf("bob has read the listed order, and still has %s", got)
		}
		leaver.MoveTo(s)
		last = say("restored")
		alice.Tell(channel, "after "+shards)
		accepted++
		for _, name := range members {
			d := devices[name]
			d.MoveTo(s)
			expectOnce(d, group, shown...)
			d.Ack()
			d.Read(group, last)
			d.Gets(" /v1/groups/"+channel+"/messages?limit=100", `"order":"`)
		}
		expectOnce(leaver, group, leaversLog...)
		expectOnce(devices["Carol"], "", direct...)
		waits := slices.Repeat([]string{"waits"}, len(direct))
		devices["Carol"].ExpectKept("alice", waits...)
		alice.ExpectKept("Carol", waits...)
		devices["dave"].ExpectKept(group, said...)
		alice.Await(" delivered %d by Carol", sent)
		alice.Await("%s read %d by %[1]s", group, last)
		s.ExpectStatus(409, "POST /v1/users", "", `{"user":"carol","name":"C","password":"correct horse"}`)
		s.MediaClient(tokens["bob/1"]).ExpectVault(vault.Version, file)
		s.MediaClient(tokens["bob/1"]).Expect(file, []byte("kept"))
		users, err := s.Operator([]string{"user", "list"})
		for _, name := range names {
			if strings.Count(users, "\n"+name+" ") != 1 {
				t.Errorf("%s is not listed once: %v\n%s", name, err, users)
			}
		}
		hooks.AwaitEvents(accepted)
		hooks.Allow(0)
		s.Kill() // the members are offline again
		s.Restart()
		alice.MoveTo(s)
	}
	harness.RunOffline(t, 2, "from 1 to 4096", "restore", "--from", t.TempDir(), "--data", t.TempDir(), "--shards", "0")
}
