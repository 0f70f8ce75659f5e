//go:build linux && amd64

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// From level 4 on, a fixture of e2e/formats holds status posts. They last a day, so the
// node runs at the time at which the fixture was written.
func TestReleasedStatusPostsOpen(t *testing.T) {
	t.Parallel()
	archives, err := filepath.Glob(harness.Path("e2e/formats/testdata/*-level[4-9]-*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("fixtures: %v, %v", archives, err)
	}
	for _, archive := range archives {
		t.Run(filepath.Base(archive), func(t *testing.T) {
			s, _ := startWhenWritten(t, archive)
			login := func(user string) string {
				body := fmt.Sprintf(`{"user":%q,"password":"correct horse","device":1}`, user)
				return fmt.Sprint(s.ExpectStatus(201, "POST /v1/tokens", "", body)["token"])
			}
			var page struct {
				Statuses []struct {
					ID      string
					Payload []byte
				}
			}
			s.MediaClient(login("leo")).Decode(200, "GET", "/v1/statuses", "", &page)
			posts := page.Statuses
			if len(posts) != 2 || string(posts[0].Payload) != "posted in Badger" || string(posts[1].Payload) != "posted in the log" {
				t.Fatalf("posts: %q", posts)
			}
			if viewers := s.ExpectStatus(200, "GET /v1/statuses/"+posts[0].ID+"/views", login("kim"), "")["users"]; fmt.Sprint(viewers) != "[leo]" {
				t.Errorf("viewers: %v", viewers)
			}
		})
	}
}

// startWhenWritten starts a node on a fixture, with its clock a minute after the fixture was written.
// It also returns the directory with the fixture's files.
func startWhenWritten(t *testing.T, archive string, more ...string) (s *harness.Server, dir string) {
	t.Helper()
	dir = t.TempDir()
	if out, err := exec.Command("tar", "-xzf", archive, "-C", dir, "--no-same-owner").CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	token, err := os.Stat(filepath.Join(dir, "token"))
	if err != nil {
		t.Fatal(err)
	}
	s = harness.NewServerIn(t, filepath.Join(dir, "data"), append([]string{"--time-to-live", "36500d"}, more...)...)
	s.Begin = (&harness.WallClock{T: t, Offset: time.Until(token.ModTime().Add(time.Minute))}).Start
	s.Start()
	s.WaitReady()
	return s, dir
}
