//go:build linux

package media

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

func awaitGone(c harness.MediaClient, id string) {
	c.T.Helper()
	harness.Eventually(c.T, "the id ends", func() error {
		response, err := c.Request(c.T.Context(), "HEAD", "/v1/media/"+id, "")
		if err != nil {
			return err
		}
		if response.Body.Close(); response.StatusCode != 404 {
			return fmt.Errorf("status %s", response.Status)
		}
		return nil
	})
}

// A file is kept while any history has a message that refers to it, even across a crash and a restore with another
// shard count. The file is deleted after the last such message.
func TestHistoryKeepsFiles(t *testing.T) {
	t.Parallel()
	flags := []string{"--history", "forever", "--time-to-live", "3s", "--rate-requests", "100000/100000"}
	s := harness.StartServer(t, append(flags, "--shards", "4")...)
	tokens := s.People(1, "alice", "bob", "dave")
	as := func(user string) harness.MediaClient { return s.MediaClient(tokens[user+"/1"]) }
	photo := func(from, to, text string) (file, message string) {
		file = as(from).UploadText(text)
		return file, as(from).Say(to, "IMAGE", `{"media":{"id":"`+file+`","width":"wide"}}`)
	}
	team := as("alice").GroupWith("bob")
	named := as("alice").UploadText("named")
	as("alice").Say("bob", "ENCRYPTED", "opaque", `"media":`+harness.JSON(append(harness.AbsentMedia(1), named)))
	orphan, _ := photo("dave", "bob", "orphan")
	inGroup, message := photo("alice", team, "in a group")
	deleted, target := photo("alice", "bob", "deleted")
	as("alice").Say("bob", "CONTROL", `{"delete":{}}`, `"replyTo":"`+target+`"`)
	s.Kill()
	s.Restart()
	s.Ctl("user", "delete", "dave", "--yes")
	as("bob").Exchange(204, "DELETE", "/v1/conversations/alice/messages", "")
	awaitGone(as("bob"), deleted) // it was held last, so the others would have expired

	backup, data := t.TempDir(), t.TempDir()
	s.Ctl("backup", "--to", backup)
	s.Kill()
	harness.RunOffline(t, 0, "number of shards is 3", "restore", "--from", backup, "--data", data, "--shards", "3")
	s = harness.NewServerIn(t, data, flags...)
	s.Restart()
	for id, text := range map[string]string{named: "named", orphan: "orphan", inGroup: "in a group"} {
		as("bob").Expect(id, []byte(text))
	}
	if got := as("alice").Export("/v1/export")["files/"+named+"-image"]; got != "named" {
		t.Errorf("the export has %q for an old upload", got)
	}

	as("alice").Exchange(204, "DELETE", "/v1/conversations/bob/messages", "")
	as("alice").Exchange(204, "DELETE", "/v1/conversations/"+team+"/messages/"+message, "")
	awaitGone(as("bob"), named)
	awaitGone(as("bob"), inGroup)
	as("bob").Expect(orphan, []byte("orphan"))
}
