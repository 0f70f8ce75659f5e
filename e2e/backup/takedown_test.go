//go:build linux

package backup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// rebuilt runs restore or recover, which must print want, and starts the result.
func rebuilt(t *testing.T, want string, args ...string) *harness.Server {
	t.Helper()
	data := t.TempDir()
	harness.RunOffline(t, 0, want, append(args, "--data", data)...)
	s := harness.NewServerIn(t, data)
	s.Restart()
	return s
}

// A backup still contains files that are taken down later, even if they came from S3. The next backup stores a list of
// takedowns beside the old backup, so that a restore leaves those files out.
func TestTakedownsOutliveARestore(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	s := harness.StartServer(t, append(s3.Flags(), "--shards", "2", "--history", "forever")...)
	at := func(name string, args ...string) []string {
		return append(args, "s3://"+harness.S3Bucket+"/backups/"+name, "--s3-endpoint", "http://"+s3.Address, "--s3-access-key-file", s3.KeyFile(harness.S3Key), "--s3-secret-file", s3.KeyFile(harness.S3Secret))
	}
	tokens, backend := s.People(1, "alice", "bob"), s.MediaClient(s.APIKey())
	alice, bob := s.MediaClient(tokens["alice/1"]), s.MediaClient(tokens["bob/1"])
	first, second, kept := alice.UploadText("first"), alice.UploadText("second"), alice.UploadText("kept")
	gone := []string{first, second, bob.UploadText("kept"), bob.UploadText("his own"), alice.UploadText("third"), alice.UploadText("third")}
	alice.Say("bob", "IMAGE", `{"media":{"id":"`+first+`"}}`)
	elsewhere := t.TempDir()
	s.Ctl("backup", "--to", elsewhere)
	s.Ctl(at("old", "backup", "--to")...)

	out, err := s.Operator([]string{"media", "delete", alice.UploadText("first")}) // an id that the backup lacks
	if err != nil || !strings.Contains(out, "thumbnail") || !strings.Contains(out, "Earlier backups") {
		t.Errorf("the takedown says %q, %v", out, err)
	}
	alice.Exchange(204, "DELETE", "/v1/media/"+second, "")
	backend.Exchange(204, "DELETE", "/v1/server/media/"+alice.UploadText("second"), "") // a file that the backup lacks
	backend.Exchange(204, "DELETE", "/v1/server/media/"+gone[4], "")
	backend.Exchange(204, "DELETE", "/v1/server/media/"+alice.UploadText("kept")+"?idOnly=true", "")
	s.Ctl("user", "delete", "bob", "--media", "--yes")
	alice.UploadText("first") // after its takedown, so it stays
	s.Ctl(at("new", "backup", "--to")...)
	s.Kill()
	oldDisk := s.DataDir()

	const leftOut = "Left out 4 media files that were taken down, and some ids of 1 more."
	s = rebuilt(t, leftOut, at("old", "restore", "--shards", "3", "--from")...)
	alice = s.MediaClient(tokens["alice/1"])
	for _, id := range gone {
		alice.Exchange(404, "GET", "/v1/media/"+id, "")
	}
	alice.Expect(kept, []byte("kept"))
	s.AwaitMediaFiles(1)
	carried, err := s.Operator([]string{"media", "taken-down"})
	if err != nil || !strings.Contains(carried, `"era"`) || strings.Contains(carried, first[2:20]) || strings.Contains(carried, "bob") {
		t.Fatalf("the list is %s, %v", carried, err)
	}
	s.Stop()

	harness.RunOffline(t, 0, "Left out 0 media", at("new", "restore", "--data", t.TempDir(), "--from")...)
	harness.RunOffline(t, 0, "Found no list", "restore", "--from", elsewhere, "--check")
	harness.RunOffline(t, 0, leftOut, "restore", "--from", elsewhere, "--data", t.TempDir(), "--taken-down", s3.KeyFile(carried))
	harness.RunOffline(t, 0, leftOut, "restore", "--from", elsewhere, "--data", t.TempDir(), "--taken-down", oldDisk)
	harness.RunOffline(t, 2, "not the data directory", "restore", "--from", elsewhere, "--check", "--taken-down", elsewhere)
	harness.RunOffline(t, 0, "Left out 1 media", "recover", "--yes", "--from", s.DataDir(), "--data", t.TempDir(), "--taken-down", s3.KeyFile(kept))
	harness.RunOffline(t, 2, "line 1 must be a media id", "recover", "--from", s.DataDir(), "--taken-down", s3.KeyFile("m_short"))
}

// With scheduled backups, the node stores the list of takedowns as soon as the destination is reachable again. It does
// not wait for the next backup.
func TestTakedownReachesScheduledBackups(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	s := harness.StartServer(t, "--shards", "1", "--backup-to", to)
	await := func(text string, want bool) {
		t.Helper()
		harness.Eventually(t, "the status changes", func() error {
			if out, _ := s.Operator([]string{"status"}); strings.Contains(out, text) != want {
				return fmt.Errorf("it says %s", out)
			}
			return nil
		})
	}
	id, saved := s.MediaClient(s.People(1, "alice")["alice/1"]).UploadText("illegal"), filepath.Join(to, "monday")
	await("by node 1", true)
	s.Ctl("backup", "--to", saved)
	if err := cmp.Or(os.Rename(to, to+".away"), os.WriteFile(to, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := s.Operator([]string{"media", "delete", id}); err != nil || !strings.Contains(out, "WARNING: node 1: it cannot store") {
		t.Errorf("the takedown says %q, %v", out, err)
	}
	await("cannot store the list of takedowns", true)
	if err := cmp.Or(os.Symlink(to+".away", to+".link"), os.Rename(to+".link", to)); err != nil {
		t.Fatal(err)
	}
	await("takedowns", false)
	s.Kill()

	harness.RunOffline(t, 0, "A list has the takedowns", "restore", "--from", saved, "--check")
	if err := os.WriteFile(filepath.Join(to, ".rookery-takedowns-other"), []byte(`{"marks":{}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.RunOffline(t, 1, ".rookery-takedowns-other: it is damaged", "restore", "--from", saved, "--data", t.TempDir())
	harness.RunOffline(t, 0, "Left out 1 media", "restore", "--from", saved, "--data", t.TempDir(), "--skip-damaged-lists")
}

// A takedown must be recorded in the backup destination before the takedown request returns, whichever node handled the
// request, because all nodes may be lost right afterwards.
func TestTakedownIsListedWhenItReturns(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	c := &harness.Cluster{T: t}
	data, gateway := c.Add("--shards", "1", "--backup-to", to), c.Add("--roles", "gateway")
	tokens, key, saved := data.People(1, "alice", "bob"), data.APIKey(), filepath.Join(to, "monday")
	alice := data.MediaClient(tokens["alice/1"])
	ids := []string{alice.UploadText("first"), alice.UploadText("second")}
	data.MediaClient(tokens["bob/1"]).UploadText("third")
	data.Ctl("backup", "--to", saved)
	harness.Eventually(t, "the gateway knows the key", func() error {
		if status, out := gateway.REST("GET /v1/server/users/bob", key, ""); status != 200 {
			return fmt.Errorf("%d %v", status, out)
		}
		return nil
	})
	for i, call := range []struct {
		through *harness.Server
		path    string
		marks   int
	}{{data, "media/" + ids[0], 2}, {gateway, "media/" + ids[1], 4}, {gateway, "users/bob?media=true", 5}} {
		call.through.MediaClient(key).Exchange(204, "DELETE", "/v1/server/"+call.path, "")
		names, err := filepath.Glob(filepath.Join(to, ".rookery-takedowns-*"))
		if err != nil || len(names) != 1 {
			t.Fatalf("after takedown %d, the lists are %v, %v", i+1, names, err)
		}
		var list struct{ Marks map[string]any }
		if text, err := os.ReadFile(names[0]); err != nil || json.Unmarshal(text, &list) != nil || len(list.Marks) != call.marks {
			t.Fatalf("after takedown %d, the list is %s, %v", i+1, text, err)
		}
	}
	data.Kill()
	harness.RunOffline(t, 0, "Left out 3 media", "restore", "--from", saved, "--data", t.TempDir())
}

// A file is uploaded again to a restored cluster, and then taken down. The takedown also applies to the old cluster's
// backup, which contains the same bytes under a different file id. The takedown does not apply to an unrelated cluster's
// backup.
func TestSuccessorsTakedownReachesOlderBackups(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	var token, id string
	for _, name := range []string{"unrelated", "old"} {
		s := harness.StartServer(t, "--shards", "1")
		token = s.People(1, "alice")["alice/1"]
		id = s.MediaClient(token).UploadText("illegal")
		s.Ctl("backup", "--to", filepath.Join(to, name))
		s.Stop()
	}
	s := rebuilt(t, "Left out 0 media", "restore", "--from", filepath.Join(to, "old"))
	alice := s.MediaClient(token)
	alice.Exchange(204, "DELETE", "/v1/media/"+id, "")
	s.AwaitMediaFiles(0)
	s.Ctl("media", "delete", alice.UploadText("illegal"))
	s.Ctl("backup", "--to", filepath.Join(to, "new"))
	var status struct{ Cluster string }
	if err := s.Ask("/v1/status", &status); err != nil {
		t.Fatal(err)
	}
	old, data := []string{"restore", "--from", filepath.Join(to, "old")}, t.TempDir()
	harness.RunOffline(t, 0, "WARNING: a restore would stop", append(old, "--check")...)
	harness.RunOffline(t, 1, "--apply-list "+status.Cluster[:8], append(old, "--data", data)...)
	harness.RunOffline(t, 0, "Left out 1 media", append(old, "--data", data, "--apply-list", status.Cluster[:8])...)
	harness.RunOffline(t, 0, "Left out 0 media", append(old, "--data", t.TempDir(), "--ignore-list", status.Cluster)...)
	harness.RunOffline(t, 0, "Left out 0 media", "restore", "--from", filepath.Join(to, "unrelated"), "--data", t.TempDir(), "--apply-list", status.Cluster)
}

// A node that was down has missed a takedown. A restore that reads takedowns from data directories therefore warns
// until it is given the directories of a majority of the replicas.
func TestTakedownsFromDataDirectories(t *testing.T) {
	t.Parallel()
	c, saved := harness.StartCluster(t, 3, "--shards", "1"), t.TempDir()
	first, stale, gateway := c.Nodes[0], c.Nodes[2], c.Add("--roles", "gateway")
	id := first.MediaClient(first.People(1, "alice")["alice/1"]).UploadText("illegal")
	first.Ctl("backup", "--to", saved)
	stale.Stop()
	first.Ctl("media", "delete", id)
	for _, s := range []*harness.Server{gateway, first, c.Nodes[1]} {
		s.Kill()
	}
	restore := []string{"restore", "--from", saved, "--taken-down", stale.DataDir()}
	harness.RunOffline(t, 2, "may be a gateway's directory", append(restore, "--check", "--taken-down", gateway.DataDir())...)
	harness.RunOffline(t, 0, "Add the data directories of nodes", append(restore, "--check")...)
	harness.RunOffline(t, 0, "have all takedowns of cluster", append(restore, "--check", "--taken-down", first.DataDir())...)
	harness.RunOffline(t, 0, "Left out 1 media", append(restore, "--data", t.TempDir(), "--taken-down", first.DataDir())...)
}
