//go:build e2e

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// rebuilt runs restore or recover, which must print want, and starts the result.
func rebuilt(t *testing.T, want string, args ...string) *server {
	t.Helper()
	data := t.TempDir()
	offline(t, 0, want, append(args, "--data", data)...)
	s := newServerIn(t, data)
	s.restart()
	return s
}

// A backup has the bytes of later takedowns, also from S3. The next backup leaves a list beside it.
func TestTakedownsOutliveARestore(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	s := startServer(t, append(s3.flags(), "--shards", "2", "--history", "forever")...)
	at := func(name string, args ...string) []string {
		return append(args, "s3://"+s3Bucket+"/backups/"+name, "--s3-endpoint", "http://"+s3.address, "--s3-access-key-file", s3.keyFile(s3Key), "--s3-secret-file", s3.keyFile(s3Secret))
	}
	tokens, backend := s.people(1, "alice", "bob"), s.mediaClient(s.apiKey())
	alice, bob := s.mediaClient(tokens["alice/1"]), s.mediaClient(tokens["bob/1"])
	first, second, kept := alice.uploadText("first"), alice.uploadText("second"), alice.uploadText("kept")
	gone := []string{first, second, bob.uploadText("kept"), bob.uploadText("his own"), alice.uploadText("third"), alice.uploadText("third")}
	alice.say("bob", "IMAGE", `{"media":{"id":"`+first+`"}}`)
	elsewhere := t.TempDir()
	s.ctl("backup", "--to", elsewhere)
	s.ctl(at("old", "backup", "--to")...)

	out, err := s.operator([]string{"media", "delete", alice.uploadText("first")}) // an id that the backup lacks
	if err != nil || !strings.Contains(out, "thumbnail") || !strings.Contains(out, "Earlier backups") {
		t.Errorf("the takedown says %q, %v", out, err)
	}
	alice.exchange(204, "DELETE", "/v1/media/"+second, "")
	backend.exchange(204, "DELETE", "/v1/server/media/"+alice.uploadText("second"), "") // a file that the backup lacks
	backend.exchange(204, "DELETE", "/v1/server/media/"+gone[4], "")
	backend.exchange(204, "DELETE", "/v1/server/media/"+alice.uploadText("kept")+"?idOnly=true", "")
	s.ctl("user", "delete", "bob", "--media")
	alice.uploadText("first") // after its takedown, so it stays
	s.ctl(at("new", "backup", "--to")...)
	s.kill()
	oldDisk := s.dataDir()

	const leftOut = "Left out 4 media files that were taken down, and some ids of 1 more."
	s = rebuilt(t, leftOut, at("old", "restore", "--shards", "3", "--from")...)
	alice = s.mediaClient(tokens["alice/1"])
	for _, id := range gone {
		alice.exchange(404, "GET", "/v1/media/"+id, "")
	}
	alice.expect(kept, []byte("kept"))
	s.awaitMediaFiles(1)
	carried, err := s.operator([]string{"media", "taken-down"})
	if err != nil || !strings.Contains(carried, `"era"`) || strings.Contains(carried, first[2:20]) || strings.Contains(carried, "bob") {
		t.Fatalf("the list is %s, %v", carried, err)
	}
	s.stop()

	offline(t, 0, "Left out 0 media", at("new", "restore", "--data", t.TempDir(), "--from")...)
	offline(t, 0, "Found no list", "restore", "--from", elsewhere, "--check")
	offline(t, 0, leftOut, "restore", "--from", elsewhere, "--data", t.TempDir(), "--taken-down", s3.keyFile(carried))
	offline(t, 0, leftOut, "restore", "--from", elsewhere, "--data", t.TempDir(), "--taken-down", oldDisk)
	offline(t, 2, "not the data directory", "restore", "--from", elsewhere, "--check", "--taken-down", elsewhere)
	offline(t, 0, "Left out 1 media", "recover", "--yes", "--from", s.dataDir(), "--data", t.TempDir(), "--taken-down", s3.keyFile(kept))
	offline(t, 2, "line 1 must be a media id", "recover", "--from", s.dataDir(), "--taken-down", s3.keyFile("m_short"))
}

// A schedule stores the list without another backup, as soon as its destination is back.
func TestTakedownReachesScheduledBackups(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	s := startServer(t, "--shards", "1", "--backup-to", to)
	await := func(text string, want bool) {
		t.Helper()
		eventually(t, "the status changes", func() error {
			if out, _ := s.operator([]string{"status"}); strings.Contains(out, text) != want {
				return fmt.Errorf("it says %s", out)
			}
			return nil
		})
	}
	id, saved := s.mediaClient(s.people(1, "alice")["alice/1"]).uploadText("illegal"), filepath.Join(to, "monday")
	await("by node 1", true)
	s.ctl("backup", "--to", saved)
	if err := cmp.Or(os.Rename(to, to+".away"), os.WriteFile(to, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := s.operator([]string{"media", "delete", id}); err != nil || !strings.Contains(out, "WARNING: node 1: it cannot store") {
		t.Errorf("the takedown says %q, %v", out, err)
	}
	await("cannot store the list of takedowns", true)
	if err := cmp.Or(os.Symlink(to+".away", to+".link"), os.Rename(to+".link", to)); err != nil {
		t.Fatal(err)
	}
	await("takedowns", false)
	s.kill()

	offline(t, 0, "A list has the takedowns", "restore", "--from", saved, "--check")
	if err := os.WriteFile(filepath.Join(to, ".rookery-takedowns-other"), []byte(`{"marks":{}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	offline(t, 1, ".rookery-takedowns-other: it is damaged", "restore", "--from", saved, "--data", t.TempDir())
	offline(t, 0, "Left out 1 media", "restore", "--from", saved, "--data", t.TempDir(), "--skip-damaged-lists")
}

// Every node may be lost the moment that a takedown has returned, whichever node took the call.
func TestTakedownIsListedWhenItReturns(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	c := &cluster{t: t}
	data, gateway := c.add("--shards", "1", "--backup-to", to), c.add("--roles", "gateway")
	tokens, key, saved := data.people(1, "alice", "bob"), data.apiKey(), filepath.Join(to, "monday")
	alice := data.mediaClient(tokens["alice/1"])
	ids := []string{alice.uploadText("first"), alice.uploadText("second")}
	data.mediaClient(tokens["bob/1"]).uploadText("third")
	data.ctl("backup", "--to", saved)
	eventually(t, "the gateway knows the key", func() error {
		if status, out := gateway.rest("GET /v1/server/users/bob", key, ""); status != 200 {
			return fmt.Errorf("%d %v", status, out)
		}
		return nil
	})
	for i, call := range []struct {
		through *server
		path    string
		marks   int
	}{{data, "media/" + ids[0], 2}, {gateway, "media/" + ids[1], 4}, {gateway, "users/bob?media=true", 5}} {
		call.through.mediaClient(key).exchange(204, "DELETE", "/v1/server/"+call.path, "")
		names, err := filepath.Glob(filepath.Join(to, ".rookery-takedowns-*"))
		if err != nil || len(names) != 1 {
			t.Fatalf("after takedown %d, the lists are %v, %v", i+1, names, err)
		}
		var list struct{ Marks map[string]any }
		if text, err := os.ReadFile(names[0]); err != nil || json.Unmarshal(text, &list) != nil || len(list.Marks) != call.marks {
			t.Fatalf("after takedown %d, the list is %s, %v", i+1, text, err)
		}
	}
	data.kill()
	offline(t, 0, "Left out 3 media", "restore", "--from", saved, "--data", t.TempDir())
}

// A restored cluster takes down bytes that it got anew. The old cluster's backup has them as another
// file, and an unrelated cluster's backup keeps its own.
func TestSuccessorsTakedownReachesOlderBackups(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	var token, id string
	for _, name := range []string{"unrelated", "old"} {
		s := startServer(t, "--shards", "1")
		token = s.people(1, "alice")["alice/1"]
		id = s.mediaClient(token).uploadText("illegal")
		s.ctl("backup", "--to", filepath.Join(to, name))
		s.stop()
	}
	s := rebuilt(t, "Left out 0 media", "restore", "--from", filepath.Join(to, "old"))
	alice := s.mediaClient(token)
	alice.exchange(204, "DELETE", "/v1/media/"+id, "")
	s.awaitMediaFiles(0)
	s.ctl("media", "delete", alice.uploadText("illegal"))
	s.ctl("backup", "--to", filepath.Join(to, "new"))
	var status struct{ Cluster string }
	if err := s.ask("/v1/status", &status); err != nil {
		t.Fatal(err)
	}
	old, data := []string{"restore", "--from", filepath.Join(to, "old")}, t.TempDir()
	offline(t, 0, "WARNING: a restore would stop", append(old, "--check")...)
	offline(t, 1, "--apply-list "+status.Cluster[:8], append(old, "--data", data)...)
	offline(t, 0, "Left out 1 media", append(old, "--data", data, "--apply-list", status.Cluster[:8])...)
	offline(t, 0, "Left out 0 media", append(old, "--data", t.TempDir(), "--ignore-list", status.Cluster)...)
	offline(t, 0, "Left out 0 media", "restore", "--from", filepath.Join(to, "unrelated"), "--data", t.TempDir(), "--apply-list", status.Cluster)
}

// A node that was down lacks a takedown, so a restore warns until it has a majority of the replicas.
func TestTakedownsFromDataDirectories(t *testing.T) {
	t.Parallel()
	c, saved := startCluster(t, 3, "--shards", "1"), t.TempDir()
	first, stale, gateway := c.nodes[0], c.nodes[2], c.add("--roles", "gateway")
	id := first.mediaClient(first.people(1, "alice")["alice/1"]).uploadText("illegal")
	first.ctl("backup", "--to", saved)
	stale.stop()
	first.ctl("media", "delete", id)
	for _, s := range []*server{gateway, first, c.nodes[1]} {
		s.kill()
	}
	restore := []string{"restore", "--from", saved, "--taken-down", stale.dataDir()}
	offline(t, 2, "as a gateway's directory", append(restore, "--check", "--taken-down", gateway.dataDir())...)
	offline(t, 0, "Add those of nodes", append(restore, "--check")...)
	offline(t, 0, "have all takedowns of cluster", append(restore, "--check", "--taken-down", first.dataDir())...)
	offline(t, 0, "Left out 1 media", append(restore, "--data", t.TempDir(), "--taken-down", first.dataDir())...)
}
