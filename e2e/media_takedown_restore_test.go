//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// listTakedowns runs the manual's command, and returns the file that it writes.
func (s *server) listTakedowns() string {
	s.t.Helper()
	page, err := os.ReadFile("../docs/backup.md")
	if err != nil {
		s.t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^rookery ctl audit .*`).FindString(string(page))
	cmd := exec.CommandContext(s.t.Context(), "sh", "-c", strings.Replace(line, "rookery ctl", `"$0" ctl --admin "$1"`, 1), binary(s.t), s.adminAddress())
	cmd.Dir = s.t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v: %s", line, err, out)
	}
	return filepath.Join(cmd.Dir, "taken-down.txt")
}

// A backup has the bytes of later takedowns, also from S3, and so has a node that missed them.
func TestTakedownsOutliveARestore(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	s := startServer(t, append(s3.flags(), "--shards", "2", "--history", "forever")...)
	token, backend := s.people(1, "alice", "bob")["alice/1"], s.mediaClient(s.apiKey())
	alice := s.mediaClient(token)
	first, second, kept := alice.uploadText("first"), alice.uploadText("second"), alice.uploadText("kept")
	alice.say("bob", "IMAGE", `{"media":{"id":"`+first+`"}}`)
	saved := t.TempDir()
	s.ctl("backup", "--to", saved)
	out, err := s.operator([]string{"media", "delete", alice.uploadText("first")}) // an id that the backup lacks
	if err != nil || !strings.Contains(out, "thumbnail") || !strings.Contains(out, "--taken-down") {
		t.Errorf("the takedown says %q, %v", out, err)
	}
	backend.exchange(204, "DELETE", "/v1/server/media/"+second, "")
	backend.exchange(204, "DELETE", "/v1/server/media/"+alice.uploadText("kept")+"?idOnly=true", "")
	list := s.listTakedowns()
	s.kill()

	start := func(args ...string) {
		data := t.TempDir()
		offline(t, 0, "is the first node", append(args, "--data", data)...)
		s = newServerIn(t, data)
		s.restart()
		alice = s.mediaClient(token)
	}
	start("restore", "--from", saved)
	alice.expect(first, []byte("first"))
	s.stop()
	offline(t, 2, "line 1 must be a media id", "recover", "--from", s.dataDir(), "--taken-down", filepath.Join(saved, "manifest.json"))
	for _, args := range [][]string{{"recover", "--yes", "--from", s.dataDir()}, {"restore", "--from", saved, "--shards", "3"}} {
		start(append(args, "--taken-down", list)...)
		alice.exchange(404, "GET", "/v1/media/"+first, "")
		alice.exchange(404, "GET", "/v1/media/"+second, "")
		alice.expect(kept, []byte("kept"))
		s.awaitMediaFiles(1)
		s.kill()
	}
}
