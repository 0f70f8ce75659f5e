//go:build linux

package messaging

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// twoUsersWithHistory starts a server, and returns its backend and the devices of ann and another user.
func twoUsersWithHistory(t *testing.T, other string) (s *harness.Server, b, ann, peer harness.Backend) {
	s = harness.StartServer(t, "--shards", "2", "--history", "forever", "--rate-requests", "100000/100000")
	b = s.Backend(t, s.APIKey())
	b.AddUsers("ann", other)
	ann, peer = s.Backend(t, linkByBackend(b, "ann")), s.Backend(t, linkByBackend(b, other))
	ann.REST.Base, peer.REST.Base = s.URL("/v1"), s.URL("/v1")
	return s, b, ann, peer
}

func sendSpam(b harness.Backend, to, kind string) string {
	id := harness.NewID()
	b.Call(200, "POST /messages", fmt.Sprintf(`{"id":%q,"to":%s,"kind":%q,"payload":"c3BhbQ=="}`, id, harness.ConversationText(to), kind))
	return id
}

func expectMessage(b harness.Backend, t *testing.T, path, id string) map[string]any {
	t.Helper()
	page := b.Call(200, "GET "+path, "")
	if !strings.Contains(fmt.Sprint(page), id) {
		t.Errorf("%s lacks the message %s: %v", path, id, page)
	}
	return page
}

// A chat is found whatever the letter case of the user id. An empty page would wrongly suggest that the chat has no
// messages.
func TestChatIsFoundInAnyCase(t *testing.T) {
	_, _, ann, mallory := twoUsersWithHistory(t, "mallory")
	first, second := sendSpam(mallory, "ann", "TEXT"), sendSpam(mallory, "ann", "TEXT")
	for _, path := range []string{"/conversations/Mallory/messages?limit=1", "/search?q=spam&conversation=Mallory&limit=1"} {
		expectMessage(ann, t, fmt.Sprint(path, "&before=", expectMessage(ann, t, path, second)["before"]), first)
	}
	expectMessage(ann, t, "/conversations/Mallory/messages?around="+first, first)
	ann.Call(204, "DELETE /conversations/Mallory/messages", "")
	if page := fmt.Sprint(ann.Call(200, "GET /conversations/mallory/messages", "")); strings.Contains(page, first) {
		t.Errorf("the cleared chat is %s", page)
	}
}

// Searching an encrypted chat is refused, because an empty result would suggest that the words do not occur. Earlier
// plaintext is still found, even if its sender's account is deleted.
func TestSearchOfAnEncryptedDirectChat(t *testing.T) {
	_, b, ann, eve := twoUsersWithHistory(t, "eve")
	plain := sendSpam(eve, "ann", "TEXT")
	ann.Call(200, "GET /search?q=ham&conversation=eve", "")
	sendSpam(eve, "ann", "ENCRYPTED")
	if detail := fmt.Sprint(ann.Call(400, "GET /search?q=ham&conversation=eve", "")["detail"]); !strings.Contains(detail, "is encrypted") {
		t.Errorf("the web app does not recognize %q", detail)
	}
	b.Call(204, "DELETE /users/eve", "")
	expectMessage(ann, t, "/conversations/eve/messages", plain)
	expectMessage(ann, t, "/search?q=spam&conversation=eve", plain)
}

// The audit log finds these moderation calls by the affected user, although their paths do not name that user.
func TestAuditFindsTheModerationOfAUser(t *testing.T) {
	s, b, ann, mallory := twoUsersWithHistory(t, "mallory")
	group := fmt.Sprint(ann.Call(201, "POST /groups", `{"members":["mallory"]}`, "Idempotency-Key: "+harness.NewID())["group"])
	upload := func(body string) string {
		return fmt.Sprint(mallory.Call(201, "POST /media?type=document&name=spam", body)["id"])
	}
	report := func(reason string) string {
		return fmt.Sprint(ann.Call(201, "POST /reports", `{"user":"mallory","reason":"`+reason+`"}`)["id"])
	}
	ids := []string{sendSpam(mallory, group, "TEXT"), upload("one"), upload("two"), report("one"), report("two")}
	b.Call(204, "DELETE /users/ann/conversations/"+group+"/messages/"+ids[0], "")
	b.Call(204, "DELETE /media/"+ids[1], "")
	s.Ctl("media", "delete", ids[2])
	b.Call(204, "POST /reports/"+ids[3]+"/resolve", "")
	s.Ctl("report", "resolve", ids[4])
	harness.Eventually(t, "the audit log", func() error {
		log := s.CtlOutput("audit", "--user", "mallory")
		for _, id := range ids {
			if !strings.Contains(log, id) {
				return fmt.Errorf("the entries about mallory lack %s: %s", id, log)
			}
		}
		return nil
	})
}
