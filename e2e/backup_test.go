//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// cursorDevice keeps only its cursor across servers, as the protocol asks. It hides no repeat of a direct message.
type cursorDevice struct{ *groupDevice }

// moveTo connects with the device's cursor, and waits for the backlog.
func (d cursorDevice) moveTo(s *server) {
	d.t.Helper()
	d.mu.Lock()
	d.server, d.rest, d.notices, d.acked = s, s.client(d.rest.token), nil, d.seq
	d.mu.Unlock()
	d.byWebSocket()
}

// expectOnce is expect for a client that shows each entry once, although a restore may repeat it.
func (d cursorDevice) expectOnce(group string, want ...string) {
	d.t.Helper()
	eventually(d.t, fmt.Sprintf("the device has %q", want), func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		var shown []string
		for _, entry := range d.entries[group] {
			if !slices.Contains(shown, entry) {
				shown = append(shown, entry)
			}
		}
		if !slices.Equal(shown, want) {
			return fmt.Errorf("it has %q", d.entries[group])
		}
		return nil
	})
}

// tell sends by WebSocket, and returns the order.
func (d cursorDevice) tell(to, text string) (order uint64) {
	d.t.Helper()
	before := len(d.told())
	d.write("%s", sendText(2, newID(), to, text))
	eventually(d.t, text+" is sent", func() (err error) {
		for _, notice := range d.told()[before:] {
			if _, number, ok := strings.Cut(notice, " sent "); ok {
				order, err = strconv.ParseUint(number, 10, 53) // JavaScript has no larger integers
				return err
			}
		}
		return fmt.Errorf("the device was told %q", d.told())
	})
	return order
}

// restoreStory is a set of clients that live through the loss of their cluster.
type restoreStory struct {
	t                 *testing.T
	alice, bob, carol cursorDevice
	group, channel    string
	shown             map[string][]string // by alice's conversation
	orders            map[string]uint64   // the last that alice was given
	file              string
}

func storyFile() []byte { return randomFile(1, 9<<20) } // more than one part

// beginStory leaves messages waiting for bob and carol, who have not connected yet.
func beginStory(t *testing.T, s *server, tokens map[string]string) *restoreStory {
	device := func(user string) cursorDevice { return cursorDevice{s.groupDevice(t, tokens[user+"/1"])} }
	r := &restoreStory{t: t, alice: device("alice"), bob: device("bob"), carol: device("carol"), orders: map[string]uint64{}}
	r.alice.moveTo(s)
	r.group, _ = r.alice.create("bob", "carol")
	r.channel, _ = r.alice.createChannel("bob")
	r.shown = map[string][]string{r.group: {"1 alice created"}}
	r.bob.gets(" /v1/messages", r.group) // later entries wait in the branch
	r.say("first", "bob", r.group, r.channel)
	r.file = s.mediaClient(r.alice.rest.token).upload("name=a.bin", "application/octet-stream", storyFile()).ID
	r.bob.do("PUT /v1/prekeys", `{"suite":"s","identity":"aQ==","prekeys":[{"kind":"k","id":"once","key":"MQ=="},{"kind":"k","id":"last","key":"Mg==","lastResort":true}]}`, nil)
	return r
}

func (r *restoreStory) say(text string, conversations ...string) {
	r.t.Helper()
	for _, to := range conversations {
		order := r.alice.tell(to, text)
		if order <= r.orders[to] {
			r.t.Fatalf("%q to %s has order %d, after %d", text, to, order, r.orders[to])
		}
		r.orders[to], r.shown[to] = order, append(r.shown[to], fmt.Sprintf("%d alice: %s", order, text))
	}
}

// talk connects everyone to a server, and checks that each has been shown every message once.
func (r *restoreStory) talk(s *server, text string) {
	r.t.Helper()
	for _, d := range []cursorDevice{r.alice, r.bob, r.carol} {
		d.moveTo(s)
	}
	r.bob.read(r.group, r.orders[r.group])
	seen := r.orders[r.channel]
	r.say(text, "bob", "carol", r.group, r.channel)
	for user, d := range map[string]cursorDevice{"bob": r.bob, "carol": r.carol} {
		d.expectOnce("", r.shown[user]...)
		d.expectOnce(r.group, r.shown[r.group]...)
		d.mu.Lock()
		d.write("%s", ackText(0, d.seq))
		d.mu.Unlock()
		r.alice.await(" delivered %d by %s", r.orders[user], user)
	}
	r.alice.await("%s delivered %d by %[1]s", r.group, r.orders[r.group])
	r.bob.gets(fmt.Sprintf(" /v1/groups/%s/messages?after=%d", r.channel, seen), fmt.Sprintf(`"order":"%d"`, r.orders[r.channel]))
	s.mediaClient(r.bob.rest.token).expect(r.file, storyFile())
	if slices.Contains(r.bob.told(), "error invalid_argument") {
		r.t.Error("bob cannot mark as read what he was shown")
	}
}

func (r *restoreStory) keeps(texts ...string) {
	r.t.Helper()
	r.alice.expectKept("bob", texts...)
	r.bob.expectKept("alice", texts...)
	r.carol.expectKept(r.group, texts...)
}

func (r *restoreStory) claims(want string) {
	r.t.Helper()
	var got any
	if r.alice.do("POST /v1/users/bob/prekeys/claim", "{}", &got); !strings.Contains(compact(got), `"id":"`+want+`"`) {
		r.t.Errorf("claimed %s, want the key %q", compact(got), want)
	}
}

// offline runs a command, which must end with the code and print the text.
func offline(t *testing.T, code int, want string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary(t), args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
		t.Fatalf("%q: %v, want exit code %d and %q:\n%s", args, err, code, want, out)
	}
	if strings.Contains(string(out), "these actors fail") {
		t.Errorf("%q:\n%s", args, out)
	}
}

// clusterIn starts the first node of a restored cluster.
func clusterIn(t *testing.T, data string) *cluster {
	gossip := freeAddress(t)
	s := newServerIn(t, data, "--gossip", gossip, "--peer", freeAddress(t))
	s.restart()
	return &cluster{t: t, nodes: []*server{s}, seeds: []string{gossip}}
}

// Clients have seen more than a backup holds. After each of two restores of it, and after a
// recovery, none misses a new message, or gets a used prekey.
func TestClientsOutliveTheirCluster(t *testing.T) {
	c := startCluster(t, 4, "--shards", "4", "--history", "forever")
	s := c.nodes[3]
	r := beginStory(t, s, c.people(1, "alice", "bob", "carol"))
	if st, text, err := s.status(); err != nil || slices.ContainsFunc(st.Members, func(m memberStatus) bool { return m.Groups == len(st.Groups) }) {
		t.Fatalf("one node holds everything: %v %s", err, text)
	}
	saved := t.TempDir()
	s.ctl("backup", "--to", saved)
	s.ctlFails("not empty", "backup", "--to", saved)
	r.talk(s, "lost") // carol's conversation begins after the backup
	r.claims("once")
	late := s.people(1, "dave")["dave/1"]

	var data string
	for round := range 2 {
		for _, old := range c.nodes {
			old.kill()
		}
		data = t.TempDir()
		offline(t, 0, "4 of 4 shards", "restore", "--from", saved, "--data", data)
		offline(t, 1, "never overwritten", "restore", "--from", saved, "--data", data)
		// The next era's device numbers begin one higher for each second.
		nextEra := time.After(time.Second)
		c = clusterIn(t, data)
		s = c.nodes[0]
		s.groupDevice(t, r.bob.rest.token).history(r.group, r.shown[r.group][:2]...)
		r.talk(s, fmt.Sprint("restored ", round))
		r.keeps("first", fmt.Sprint("restored ", round))
		r.claims("last")
		for to, first := range map[string]int{"bob": 2, "carol": 1, r.group: 3} {
			r.alice.gets(" /v1/messages", fmt.Sprintf(`"undelivered":[{"first":"%d","last":"%d"}]`, first, r.orders[to]-1))
		}
		r.bob.gets(" /v1/conversations", `"unread":2}`)
		tokens := slices.Collect(maps.Values(s.people(1, "dave")))
		s.groupDevice(t, late).refused("unauthenticated", "GET /v1/devices", "")
		late = tokens[0]
		<-nextEra
	}

	c.add()
	survivor := c.add()
	c.awaitReplicated()
	c.people(1, "erin")
	r.talk(survivor, "replicated")
	survivor.awaitMediaFiles(1)
	from := survivor.args[slices.Index(survivor.args, "--data")+1]
	offline(t, 1, "in use", "recover", "--from", from)
	for _, old := range c.nodes {
		old.kill()
	}
	data = t.TempDir()
	offline(t, 2, "is inside", "recover", "--from", from, "--data", filepath.Join(from, "new"), "--yes")
	offline(t, 1, "What may be lost", "recover", "--from", from, "--data", data)
	offline(t, 0, "4 of 4 shards and 1 media", "recover", "--from", from, "--data", data, "--yes")
	s = clusterIn(t, data).nodes[0]
	r.talk(s, "recovered")
	r.keeps("first", "restored 1", "replicated", "recovered")
	r.bob.gets(" /v1/users/erin", "erin")
}

// After the backup, direct messages take the seqs that its waiting group messages would have had.
// However a device names those seqs, it gets the group messages, and until then their sender has no receipt.
func TestCursorFromLostClusterSkipsNothing(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "2")
	tokens := s.people(4, "alice", "bob")
	alice := cursorDevice{s.groupDevice(t, tokens["alice/1"])}
	alice.moveTo(s)
	group, path := alice.create("bob")
	bob := func(n int) *groupDevice { return s.groupDevice(t, tokens[fmt.Sprint("bob/", n)]) }
	bob(1).gets(" /v1/messages", group) // later entries wait in the branch
	want := []string{"1 alice created"}
	for i := range 20 {
		want = append(want, fmt.Sprint(alice.tell(group, fmt.Sprint(i)), " alice: ", i))
	}
	saved := t.TempDir()
	s.ctl("backup", "--to", saved)
	for range 10 {
		alice.tell("bob", "lost")
	}
	var page messagePage
	bob(4).do("GET /v1/messages?limit=10", "", &page)
	s.kill()
	s.restore(saved)

	acker, socket, stream, poller := bob(1), bob(2), bob(3), bob(4)
	acker.do("POST /v1/messages/ack", fmt.Sprintf(`{"seq":"%d"}`, page.Next), nil)
	socket.acked = page.Next
	socket.byWebSocket().write("%s", ackText(0, page.Next))
	stream.listen(func(ctx context.Context) error {
		return s.client(stream.rest.token).events(ctx, fmt.Sprint(page.Next), func(e event) error {
			if e.name != "" && e.name != "close" {
				stream.receive(e.data)
			}
			return nil
		})
	})
	poller.do(fmt.Sprint("GET /v1/messages?limit=100&after=", page.Next), "", &page)
	for _, m := range page.Messages {
		poller.receive(string(m))
	}
	for _, d := range []*groupDevice{acker.byPolling(), socket, stream, poller} {
		d.expect(group, want...)
	}
	alice.moveTo(s)
	var lists struct{ Delivered []string }
	if alice.do("GET"+path+"/receipts?order=2", "", &lists); len(lists.Delivered) > 0 {
		t.Errorf("before any ack, the message is delivered to %q", lists.Delivered)
	}
	poller.ack()
	alice.await("%s delivered 21 by %[1]s", group)
}

// An encrypted backup goes to S3 with the media that is there, and its time survives a restart.
func TestBackupInS3(t *testing.T) {
	s3 := startS3(t)
	s := startServer(t, append(s3.flags(), "--shards", "2")...)
	r := beginStory(t, s, s.people(1, "alice", "bob", "carol"))
	const place = "s3://" + s3Bucket + "/backups/monday"
	with := func(key string, args ...string) []string {
		return append(args, "--key-file", s3.keyFile(key), "--s3-endpoint", "http://"+s3.address, "--s3-access-key-file", s3.keyFile(s3Key), "--s3-secret-file", s3.keyFile(s3Secret))
	}
	const key = "correct horse battery staple"
	offline(t, 1, "has no manifest.json", with(key, "restore", "--from", place, "--check")...)
	var summary struct{ Started time.Time }
	if out, err := s.operator(with(key, "backup", "--json", "--to", place)); err != nil || json.Unmarshal([]byte(out), &summary) != nil {
		t.Fatal(err, out)
	}
	s.kill()
	s.restart()
	eventually(t, "the metric has the backup's time", func() error {
		return s.metric("rookery_backup_last_success_timestamp_seconds", float64(summary.Started.Unix()))
	})
	s3.kill()
	incomplete := t.TempDir()
	s.ctlFails("lacks 1 media files", "backup", "--to", incomplete)
	offline(t, 0, "lacks 1 media files", "restore", "--from", incomplete, "--data", t.TempDir())
	s.kill()

	s3.start()
	s3.awaitObjects(4) // the file, two parts and the manifest
	data := t.TempDir()
	offline(t, 1, "the key is wrong", with(key+"s", "restore", "--from", place, "--data", data)...)
	offline(t, 0, "1 media files", with(key, "restore", "--from", place, "--data", data)...)
	r.talk(clusterIn(t, data).nodes[0], "restored")
}

// A restore loses messages that carried keys, and a device that peers have seen. The SDK's
// encrypted conversations go on.
func TestEncryptedChatOutlivesRestore(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "2")
	alice, bob, carol := newScriptedChat(t, s, "alice"), newScriptedChat(t, s, "bob"), newScriptedChat(t, s, "carol")
	bob.run("", 0)
	carol.run("", 0)
	alice.run("@bob early\n/group club @bob @carol\nearly for all\n", 0)
	saved := t.TempDir()
	s.ctl("backup", "--to", saved)
	bob.gets("early for all\n")
	newScriptedChat(t, s, "alice").run("", 0)
	bob.run("@alice lost\n@carol lost\n@#club lost\n", 0)
	alice.gets("bob in #club: lost\n")
	s.kill()

	s.restore(saved)
	shown := bob.run("@alice again\n@carol again\n@#club again\n", 0) + alice.gets("bob in #club: again\n")
	if strings.Contains(shown, "early") || strings.Contains(shown, "cannot decrypt") || strings.Count(shown, "bob: again\n") != 1 {
		t.Errorf("bob and alice were shown:\n%s", shown)
	}
	// Carol stays connected, because the SDK waits some seconds before it asks for a key.
	cmd := exec.CommandContext(t.Context(), binary(t), "chat", "--server", s.address, "--state", carol.state, "--user", "carol")
	screen, createErr := os.Create(filepath.Join(t.TempDir(), "screen"))
	cmd.Stdout = screen
	_, err := cmd.StdinPipe()
	if err = errors.Join(createErr, err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait(); screen.Close() })
	eventually(t, "carol has asked for bob's lost group key, and got it", func() error {
		bob.run("", 0)
		out, err := os.ReadFile(screen.Name())
		for _, line := range []string{"early for all\n", "bob: again\n", "bob in #club: again\n"} {
			if strings.Count(string(out), line) != 1 {
				return fmt.Errorf("want %q once in\n%s", line, out)
			}
		}
		return err
	})
}
