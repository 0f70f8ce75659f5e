//go:build linux

package backup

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
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// expectOnce is expect for a client that shows each entry once, although a restore may repeat it.
func expectOnce(d harness.CursorDevice, group string, want ...string) {
	d.T.Helper()
	harness.Eventually(d.T, fmt.Sprintf("the device has %q", want), func() error {
		d.Mu.Lock()
		defer d.Mu.Unlock()
		var shown []string
		for _, entry := range d.Entries[group] {
			if !slices.Contains(shown, entry) {
				shown = append(shown, entry)
			}
		}
		if !slices.Equal(shown, want) {
			return fmt.Errorf("it has %q", d.Entries[group])
		}
		return nil
	})
}

// restoreStory is a set of clients that live through the loss of their cluster.
type restoreStory struct {
	t                 *testing.T
	alice, bob, carol harness.CursorDevice
	group, channel    string
	shown             map[string][]string // by alice's conversation
	orders            map[string]uint64   // the last that alice was given
	file              string
}

func storyFile() []byte { return harness.RandomFile(1, 9<<20) } // more than one part

// beginStory leaves messages waiting for bob and carol, who have not connected yet.
func beginStory(t *testing.T, s *harness.Server, tokens map[string]string) *restoreStory {
	device := func(user string) harness.CursorDevice {
		return harness.CursorDevice{GroupDevice: s.GroupDevice(t, tokens[user+"/1"])}
	}
	r := &restoreStory{t: t, alice: device("alice"), bob: device("bob"), carol: device("carol"), orders: map[string]uint64{}}
	r.alice.MoveTo(s)
	r.group, _ = r.alice.Create("bob", "carol")
	r.channel, _ = r.alice.CreateChannel("bob")
	r.shown = map[string][]string{r.group: {"1 alice created"}}
	r.bob.Gets(" /v1/messages", r.group) // later entries wait in the branch
	r.say("first", "bob", r.group, r.channel)
	r.file = s.MediaClient(r.alice.REST.Token).Upload("name=a.bin", "application/octet-stream", storyFile()).ID
	r.bob.Do("PUT /v1/prekeys", `{"suite":"s","identity":"aQ==","prekeys":[{"kind":"k","id":"once","key":"MQ=="},{"kind":"k","id":"last","key":"Mg==","lastResort":true}]}`, nil)
	return r
}

func (r *restoreStory) say(text string, conversations ...string) {
	r.t.Helper()
	for _, to := range conversations {
		order := r.alice.Tell(to, text)
		if order <= r.orders[to] {
			r.t.Fatalf("%q to %s has order %d, after %d", text, to, order, r.orders[to])
		}
		r.orders[to], r.shown[to] = order, append(r.shown[to], fmt.Sprintf("%d alice: %s", order, text))
	}
}

// talk connects everyone to a server, and checks that each has been shown every message once.
func (r *restoreStory) talk(s *harness.Server, text string) {
	r.t.Helper()
	for _, d := range []harness.CursorDevice{r.alice, r.bob, r.carol} {
		d.MoveTo(s)
	}
	r.bob.Read(r.group, r.orders[r.group])
	seen := r.orders[r.channel]
	r.say(text, "bob", "carol", r.group, r.channel)
	for user, d := range map[string]harness.CursorDevice{"bob": r.bob, "carol": r.carol} {
		expectOnce(d, "", r.shown[user]...)
		expectOnce(d, r.group, r.shown[r.group]...)
		d.Mu.Lock()
		d.Write("%s", harness.AckText(0, d.Seq))
		d.Mu.Unlock()
		r.alice.Await(" delivered %d by %s", r.orders[user], user)
	}
	r.alice.Await("%s delivered %d by %[1]s", r.group, r.orders[r.group])
	r.bob.Gets(fmt.Sprintf(" /v1/groups/%s/messages?after=%d", r.channel, seen), fmt.Sprintf(`"order":"%d"`, r.orders[r.channel]))
	s.MediaClient(r.bob.REST.Token).Expect(r.file, storyFile())
	if slices.Contains(r.bob.Told(), "error invalid_argument") {
		r.t.Error("bob cannot mark as read what he was shown")
	}
}

func (r *restoreStory) keeps(texts ...string) {
	r.t.Helper()
	r.alice.ExpectKept("bob", texts...)
	r.bob.ExpectKept("alice", texts...)
	r.carol.ExpectKept(r.group, texts...)
}

func (r *restoreStory) claims(want string) {
	r.t.Helper()
	var got any
	if r.alice.Do("POST /v1/users/bob/prekeys/claim", "{}", &got); !strings.Contains(harness.JSON(got), `"id":"`+want+`"`) {
		r.t.Errorf("claimed %s, want the key %q", harness.JSON(got), want)
	}
}

// Clients have seen messages that are newer than the backup. The test restores that backup twice, and then recovers a
// cluster. Each time, no client misses a new message or gets a prekey that was already used.
func TestClientsOutliveTheirCluster(t *testing.T) {
	c := harness.StartCluster(t, 4, "--shards", "4", "--history", "forever")
	s := c.Nodes[3]
	r := beginStory(t, s, c.People(1, "alice", "bob", "carol"))
	if st, text, err := s.Status(); err != nil || slices.ContainsFunc(st.Members, func(m harness.MemberStatus) bool { return m.Groups == len(st.Groups) }) {
		t.Fatalf("one node holds everything: %v %s", err, text)
	}
	saved := t.TempDir()
	s.Ctl("backup", "--to", saved)
	s.CtlFails("not empty", "backup", "--to", saved)
	r.talk(s, "lost") // carol's conversation begins after the backup
	r.claims("once")
	late := s.People(1, "dave")["dave/1"]

	var data string
	for round := range 2 {
		for _, old := range c.Nodes {
			old.Kill()
		}
		data = t.TempDir()
		harness.RunOffline(t, 0, "4 of 4 shards", "restore", "--from", saved, "--data", data)
		harness.RunOffline(t, 1, "never overwritten", "restore", "--from", saved, "--data", data)
		// The first device number that a restored cluster assigns is derived from the time in seconds. The next restore
		// must therefore wait a second to get higher numbers.
		nextEra := time.After(time.Second)
		c = harness.ClusterIn(t, data)
		s = c.Nodes[0]
		s.GroupDevice(t, r.bob.REST.Token).History(r.group, r.shown[r.group][:2]...)
		r.talk(s, fmt.Sprint("restored ", round))
		r.keeps("first", fmt.Sprint("restored ", round))
		r.claims("last")
		for to, first := range map[string]int{"bob": 2, "carol": 1, r.group: 3} {
			r.alice.Gets(" /v1/messages", fmt.Sprintf(`"undelivered":[{"first":"%d","last":"%d"}]`, first, r.orders[to]-1))
		}
		r.bob.Gets(" /v1/conversations", `"unread":2}`)
		tokens := slices.Collect(maps.Values(s.People(1, "dave")))
		s.GroupDevice(t, late).Refused("unauthenticated", "GET /v1/devices", "")
		late = tokens[0]
		<-nextEra
	}

	c.Add()
	survivor := c.Add()
	c.AwaitReplicated()
	c.People(1, "erin")
	r.talk(survivor, "replicated")
	survivor.AwaitMediaFiles(1)
	from := survivor.Args[slices.Index(survivor.Args, "--data")+1]
	harness.RunOffline(t, 1, "in use", "recover", "--from", from)
	for _, old := range c.Nodes {
		old.Kill()
	}
	data = t.TempDir()
	harness.RunOffline(t, 2, "is inside", "recover", "--from", from, "--data", filepath.Join(from, "new"), "--yes")
	harness.RunOffline(t, 1, "What may be lost", "recover", "--from", from, "--data", data)
	harness.RunOffline(t, 0, "4 of 4 shards and 1 media", "recover", "--from", from, "--data", data, "--yes")
	s = harness.ClusterIn(t, data).Nodes[0]
	r.talk(s, "recovered")
	r.keeps("first", "restored 1", "replicated", "recovered")
	r.bob.Gets(" /v1/users/erin", "erin")
}

// After a restore, the cluster assigns seqs to the queued group messages. The lost cluster had already used the same seqs
// for direct messages sent after the backup. A device that acks or resumes from one of those seqs must still get the group
// messages, and their sender must get no receipt until the device has them.
func TestCursorFromLostClusterSkipsNothing(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "2")
	tokens := s.People(4, "alice", "bob")
	alice := harness.CursorDevice{GroupDevice: s.GroupDevice(t, tokens["alice/1"])}
	alice.MoveTo(s)
	group, path := alice.Create("bob")
	bob := func(n int) *harness.GroupDevice { return s.GroupDevice(t, tokens[fmt.Sprint("bob/", n)]) }
	bob(1).Gets(" /v1/messages", group) // later entries wait in the branch
	want := []string{"1 alice created"}
	for i := range 20 {
		want = append(want, fmt.Sprint(alice.Tell(group, fmt.Sprint(i)), " alice: ", i))
	}
	saved := t.TempDir()
	s.Ctl("backup", "--to", saved)
	for range 10 {
		alice.Tell("bob", "lost")
	}
	var page harness.MessagePage
	bob(4).Do("GET /v1/messages?limit=10", "", &page)
	s.Kill()
	s.Restore(saved)

	acker, socket, stream, poller := bob(1), bob(2), bob(3), bob(4)
	acker.Do("POST /v1/messages/ack", fmt.Sprintf(`{"seq":"%d"}`, page.Next), nil)
	socket.Acked = page.Next
	socket.ByWebSocket().Write("%s", harness.AckText(0, page.Next))
	stream.Listen(func(ctx context.Context) error {
		return s.Client(stream.REST.Token).Events(ctx, fmt.Sprint(page.Next), func(e harness.Event) error {
			if e.Name != "" && e.Name != "close" {
				stream.Receive(e.Data)
			}
			return nil
		})
	})
	poller.Do(fmt.Sprint("GET /v1/messages?limit=100&after=", page.Next), "", &page)
	for _, m := range page.Messages {
		poller.Receive(string(m))
	}
	for _, d := range []*harness.GroupDevice{acker.ByPolling(), socket, stream, poller} {
		d.Expect(group, want...)
	}
	alice.MoveTo(s)
	var lists struct{ Delivered []string }
	if alice.Do("GET"+path+"/receipts?order=2", "", &lists); len(lists.Delivered) > 0 {
		t.Errorf("before any ack, the message is delivered to %q", lists.Delivered)
	}
	poller.Ack()
	alice.Await("%s delivered 21 by %[1]s", group)
}

// An encrypted backup goes to S3 with the media that is there, and its time survives a restart.
func TestBackupInS3(t *testing.T) {
	s3 := harness.StartS3(t)
	s := harness.StartServer(t, append(s3.Flags(), "--shards", "2")...)
	r := beginStory(t, s, s.People(1, "alice", "bob", "carol"))
	const place = "s3://" + harness.S3Bucket + "/backups/monday"
	with := func(key string, args ...string) []string {
		return append(args, "--key-file", s3.KeyFile(key), "--s3-endpoint", "http://"+s3.Address, "--s3-access-key-file", s3.KeyFile(harness.S3Key), "--s3-secret-file", s3.KeyFile(harness.S3Secret))
	}
	const key = "correct horse battery staple"
	harness.RunOffline(t, 1, "has no manifest.json", with(key, "restore", "--from", place, "--check")...)
	var summary struct{ Started time.Time }
	if out, err := s.Operator(with(key, "backup", "--json", "--to", place)); err != nil || json.Unmarshal([]byte(out), &summary) != nil {
		t.Fatal(err, out)
	}
	s.Kill()
	s.Restart()
	harness.Eventually(t, "the metric has the backup's time", func() error {
		return s.Metric("rookery_backup_last_success_timestamp_seconds", float64(summary.Started.Unix()))
	})
	s3.Kill()
	incomplete := t.TempDir()
	s.CtlFails("lacks 1 media files", "backup", "--to", incomplete)
	harness.RunOffline(t, 0, "lacks 1 media files", "restore", "--from", incomplete, "--data", t.TempDir())
	s.Kill()

	s3.Start()
	s3.AwaitObjects(4) // the file, two parts and the manifest
	data := t.TempDir()
	harness.RunOffline(t, 1, "the key is wrong", with(key+"s", "restore", "--from", place, "--data", data)...)
	harness.RunOffline(t, 0, "1 media files", with(key, "restore", "--from", place, "--data", data)...)
	r.talk(harness.ClusterIn(t, data).Nodes[0], "restored")
}

// A restore loses messages that carried keys, and a device that peers have seen. The SDK's
// encrypted conversations go on.
func TestEncryptedChatOutlivesRestore(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "2")
	alice, bob, carol := harness.NewScriptedChat(t, s, "alice"), harness.NewScriptedChat(t, s, "bob"), harness.NewScriptedChat(t, s, "carol")
	bob.Run("", 0)
	carol.Run("", 0)
	alice.Run("@bob early\n/group club @bob @carol\nearly for all\n", 0)
	saved := t.TempDir()
	s.Ctl("backup", "--to", saved)
	bob.Gets("early for all\n")
	harness.NewScriptedChat(t, s, "alice").Run("", 0)
	bob.Run("@alice lost\n@carol lost\n@#club lost\n", 0)
	alice.Gets("bob in #club: lost\n")
	s.Kill()

	s.Restore(saved)
	shown := bob.Run("@alice again\n@carol again\n@#club again\n", 0) + alice.Gets("bob in #club: again\n")
	if strings.Contains(shown, "early") || strings.Contains(shown, "cannot decrypt") || strings.Count(shown, "bob: again\n") != 1 {
		t.Errorf("bob and alice were shown:\n%s", shown)
	}
	// Carol stays connected, because the SDK waits some seconds before it asks for a key.
	cmd := exec.CommandContext(t.Context(), harness.Binary(), "chat", "--server", s.Address, "--state", carol.State, "--user", "carol")
	screen, createErr := os.Create(filepath.Join(t.TempDir(), "screen"))
	cmd.Stdout = screen
	_, err := cmd.StdinPipe()
	if err = errors.Join(createErr, err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait(); screen.Close() })
	harness.Eventually(t, "carol has asked for bob's lost group key, and got it", func() error {
		bob.Run("", 0)
		out, err := os.ReadFile(screen.Name())
		for _, line := range []string{"early for all\n", "bob: again\n", "bob in #club: again\n"} {
			if strings.Count(string(out), line) != 1 {
				return fmt.Errorf("want %q once in\n%s", line, out)
			}
		}
		return err
	})
}
