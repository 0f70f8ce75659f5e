//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// say sends to a user or a group, and returns the message's id. Each of more is a JSON field.
func (c mediaClient) say(to, kind, payload string, more ...string) string {
	c.t.Helper()
	id, sort := newID(), "user"
	if strings.HasPrefix(to, "g_") {
		sort = "group"
	}
	fields := fmt.Sprintf(`"id":%q,"to":{%q:%q},"kind":%q,"payload":%s`, id, sort, to, kind, compact([]byte(payload)))
	c.exchange(200, "POST", "/v1/messages", "{"+strings.Join(append(more, fields), ",")+"}")
	return id
}

func (c mediaClient) groupWith(member string) string {
	c.t.Helper()
	var created struct{ Group string }
	c.decode(201, "POST", "/v1/groups", fmt.Sprintf(`{"name":"Team","members":[%q]}`, member), &created)
	return created.Group
}

func (c mediaClient) awaitGone(id string) {
	c.t.Helper()
	eventually(c.t, "the id ends", func() error {
		response, err := c.request(c.t.Context(), "HEAD", "/v1/media/"+id, "")
		if err != nil {
			return err
		}
		if response.Body.Close(); response.StatusCode != 404 {
			return fmt.Errorf("status %s", response.Status)
		}
		return nil
	})
}

// A file stays while any history has a message that points to it, across a crash and a restore into
// other shards, and goes after the last.
func TestHistoryKeepsFiles(t *testing.T) {
	t.Parallel()
	flags := []string{"--history", "forever", "--time-to-live", "3s", "--rate-requests", "100000/100000"}
	s := startServer(t, append(flags, "--shards", "4")...)
	tokens := s.people(1, "alice", "bob", "dave")
	as := func(user string) mediaClient { return s.mediaClient(tokens[user+"/1"]) }
	photo := func(from, to, text string) (file, message string) {
		file = as(from).uploadText(text)
		return file, as(from).say(to, "IMAGE", `{"media":{"id":"`+file+`","width":"wide"}}`)
	}
	team := as("alice").groupWith("bob")
	named := as("alice").uploadText("named")
	as("alice").say("bob", "ENCRYPTED", "opaque", `"media":`+compact(append(absentMedia(1), named)))
	orphan, _ := photo("dave", "bob", "orphan")
	inGroup, message := photo("alice", team, "in a group")
	deleted, target := photo("alice", "bob", "deleted")
	as("alice").say("bob", "CONTROL", `{"delete":{}}`, `"replyTo":"`+target+`"`)
	s.kill()
	s.restart()
	s.ctl("user", "delete", "dave")
	as("bob").exchange(204, "DELETE", "/v1/conversations/alice/messages", "")
	as("bob").awaitGone(deleted) // it was held last, so the others would have expired

	backup, data := t.TempDir(), t.TempDir()
	s.ctl("backup", "--to", backup)
	s.kill()
	offline(t, 0, "number of shards is 3", "restore", "--from", backup, "--data", data, "--shards", "3")
	s = newServerIn(t, data, flags...)
	s.restart()
	for id, text := range map[string]string{named: "named", orphan: "orphan", inGroup: "in a group"} {
		as("bob").expect(id, []byte(text))
	}
	if got := as("alice").export("/v1/export")["files/"+named+"-image"]; got != "named" {
		t.Errorf("the export has %q for an old upload", got)
	}

	as("alice").exchange(204, "DELETE", "/v1/conversations/bob/messages", "")
	as("alice").exchange(204, "DELETE", "/v1/conversations/"+team+"/messages/"+message, "")
	as("bob").awaitGone(named)
	as("bob").awaitGone(inGroup)
	as("bob").expect(orphan, []byte("orphan"))
}
