//go:build linux

package messaging

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// shop is a backend with its users' devices, which take turns among the nodes.
type shop struct {
	harness.Backend
	nodes   []*harness.Server
	history bool
	devices int
}

// A backend's call that succeeds has done what it says: on three nodes with history, and on one without.
func TestClusterShop(t *testing.T) {
	flags := []string{"--shards", "4", "--rate-requests", "100000/100000", "--users-cannot", "look-up"}
	stories := func(t *testing.T, nodes []*harness.Server, history bool) {
		key := nodes[0].APIKey()
		all := map[string]func(*shop){
			"changes": (*shop).changes, "files": (*shop).removedFiles, "purge": (*shop).purgeAmongHonest, "earlier account": (*shop).earlierAccount,
		}
		if history {
			all["orders"] = (*shop).manyOrders
		}
		for name, story := range all {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				story(&shop{Backend: nodes[0].Backend(t, key), nodes: nodes, history: history})
			})
		}
	}
	t.Run("history", func(t *testing.T) {
		c := harness.StartCluster(t, 3, append(flags, "--history", "forever")...)
		stories(t, c.Nodes, true)
	})
	t.Run("none", func(t *testing.T) { stories(t, []*harness.Server{harness.StartServer(t, flags...)}, false) })
}

// device makes a user, and returns its device.
func (s *shop) device(user string) harness.Backend {
	s.AddUsers(user)
	s.devices++
	node := s.nodes[s.devices%len(s.nodes)]
	d := node.Backend(s.T, linkByBackend(s.Backend, user))
	d.REST.Base = node.URL("/v1")
	return d
}

func (s *shop) group(owner string, members ...string) string {
	return fmt.Sprint(s.Call(201, "POST /groups", fmt.Sprintf(`{"owner":%q,"members":%s}`, owner, harness.JSON(members)), "Idempotency-Key: "+harness.NewID())["group"])
}

func inBase64(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }

// postByBackend sends a message through b, requires the status want, and returns the response. The parameter fields
// lists extra JSON fields as pairs of names and values.
func postByBackend(b harness.Backend, want int, to, payload string, fields ...string) map[string]any {
	b.T.Helper()
	body := fmt.Sprintf(`{"id":%q,"to":%s,"payload":%q`, harness.NewID(), harness.ConversationText(to), inBase64(payload))
	for i := 0; i < len(fields); i += 2 {
		body += fmt.Sprintf(",%q:%q", fields[i], fields[i+1])
	}
	return b.Call(want, "POST /messages", body+"}")
}

func postForID(b harness.Backend, to, payload string, fields ...string) string {
	b.T.Helper()
	return fmt.Sprint(postByBackend(b, 200, to, payload, fields...)["id"])
}

// awaitCount waits until the text occurs exactly want times in the response to a GET.
func awaitCount(b harness.Backend, path, text string, want int) {
	b.T.Helper()
	harness.Eventually(b.T, fmt.Sprintf("%s has %d of %s", path, want, text), func() error {
		if out := harness.JSON(b.Call(200, "GET "+path, "")); strings.Count(out, text) != want {
			return fmt.Errorf("it has %.2000s", out)
		}
		return nil
	})
}

// ackUntil reads and acks the mailbox until the text has occurred want times, and returns all that it has read.
func ackUntil(b harness.Backend, text string, want int) (all string) {
	b.T.Helper()
	harness.Eventually(b.T, fmt.Sprintf("%d of %s arrive", want, text), func() error {
		page := b.Call(200, "GET /messages?limit=256", "")
		if frames, _ := page["messages"].([]any); len(frames) > 0 {
			all += harness.JSON(frames)
			b.Call(204, "POST /messages/ack", fmt.Sprintf(`{"seq":%q}`, page["next"]))
		}
		if got := strings.Count(all, text); got < want {
			return fmt.Errorf("%d have", got)
		}
		return nil
	})
	return all
}

func (s *shop) changes() {
	const pending, paid = `{"custom":{"type":"order","text":"pending"}}`, `{"edit":{"custom":{"type":"order","text":"paid"}}}`
	const newText, deletion = `{"edit":{"text":"corrected"}}`, `{"edit": null, "delete": {}}`
	buyer, seller := s.device("buyer"), s.device("seller")
	group := s.group("buyer", "seller")
	for to, back := range map[string]string{"seller": "buyer", group: group} {
		refused := func(from harness.Backend, status int, payload, target, cause string) {
			s.T.Helper()
			if out := harness.JSON(postByBackend(from, status, to, payload, "kind", "CONTROL", "replyTo", target)); !strings.Contains(out, cause) {
				s.T.Errorf("%s: %s, want %q", payload, out, cause)
			}
		}
		card, text, gone := postForID(s.Backend, to, pending, "kind", "CUSTOM", "from", "buyer"), postForID(buyer, to, "typo"), postForID(buyer, to, "gone")
		refused(buyer, 403, paid, card, "only the backend")
		refused(buyer, 409, paid, text, "only a CUSTOM message")
		refused(buyer, 400, newText, "", "replyTo")
		refused(buyer, 400, `{"delete":[]}`, text, "must be written as")
		refused(buyer, 409, newText, postForID(buyer, to, `{"location":{}}`, "kind", "LOCATION"), "no text to edit")
		like := postForID(buyer, to, `{"reaction":{"emoji":"+1"}}`, "kind", "CONTROL", "replyTo", card)
		refused(buyer, 409, deletion, like, "empty emoji")
		postByBackend(buyer, 400, to, paid, "kind", "CUSTOM", "replyTo", card)
		postByBackend(buyer, 200, to, `{"move":"e4"}`, "kind", "CONTROL", "replyTo", card)

		// The ttl of an edit or a deletion is ignored if the target message has no ttl.
		postByBackend(s.Backend, 200, to, paid, "kind", "CONTROL", "replyTo", card, "from", "buyer", "ttl", "0.5s")
		postByBackend(buyer, 200, to, deletion, "kind", "CONTROL", "replyTo", gone, "ttl", "0.5s")
		postByBackend(buyer, 200, to, "brief", "ttl", "0.6s")
		awaitCount(seller, "/messages", postForID(buyer, to, "last"), 1)
		awaitCount(seller, "/messages", inBase64("brief"), 0)
		if got := ackUntil(seller, inBase64("last"), 1); !strings.Contains(got, inBase64(paid)) || !strings.Contains(got, inBase64(deletion)) {
			s.T.Errorf("a change has expired before its target: %s", got)
		}
		refused(buyer, 403, paid, card, "only the backend")

		if s.history {
			awaitCount(seller, "/search?q=paid&conversation="+back, card, 1)
			refused(buyer, 409, deletion, like, "empty emoji")
			refused(buyer, 409, newText, gone, "has been deleted")
			awaitCount(buyer, "/conversations/"+to+"/messages", text, 1)
			postByBackend(seller, 403, back, newText, "kind", "CONTROL", "replyTo", text)
		}
	}

	epoch := fmt.Sprint(buyer.Call(200, "GET /groups/"+group, "")["epoch"])
	const withZeroValue = `{"id":%q,"to":{"group":%q},"kind":"CONTROL","payload":%q,"epoch":%q,"timer":0}`
	buyer.Call(200, "POST /messages", fmt.Sprintf(withZeroValue, harness.NewID(), group, inBase64(`{"timer":{"seconds":500}}`), epoch))
	awaitCount(buyer, "/conversations/"+group+"/timers", `"seconds":500`, 1)

	buyer.Call(204, "POST /messages/read", `{"conversation":{"user":"seller"},"order":"0"}`)
	buyer.Call(400, "POST /messages/read", `{"conversation":{"user":"seller"}}`)
	if out := harness.JSON(postByBackend(buyer, 400, "seller", "hi", "ttl", "1h")); !strings.Contains(out, "3600s") {
		s.T.Errorf("the refusal of a ttl shows no form that works: %s", out)
	}
}

func (s *shop) removedFiles() {
	ann, ben := s.device("ann"), s.device("ben")
	send := func(to string, owner harness.Backend) (path, renew string) {
		file := owner.Call(201, "POST /media?type=document&name=a", "the same bytes")["id"]
		id := postForID(ann, to, fmt.Sprintf(`{"media":{"id":%q}}`, file), "kind", "DOCUMENT")
		return "/conversations/" + to + "/messages/" + id, fmt.Sprintf("POST /media/%s/renew", file)
	}
	for _, to := range []string{"ben", s.group("ann", "ben")} {
		mistake, mistakeFile := send(to, ann)
		moderated, moderatedFile := send(to, ann)
		forwarded, forwardedFile := send(to, ben)
		late, lateFile := send(to, ann)

		// The second edit replaces the first in the history.
		editFile := ann.Call(201, "POST /media?type=document&name=b", "other bytes")["id"]
		for _, media := range []string{harness.JSON([]any{editFile}), "[]"} {
			const edit = `{"id":%q,"to":%s,"kind":"CONTROL","replyTo":%q,"payload":%q,"media":%s}`
			ann.Call(200, "POST /messages", fmt.Sprintf(edit, harness.NewID(), harness.ConversationText(to), filepath.Base(mistake), inBase64(`{"edit":{}}`), media))
		}

		ben.Call(403, "DELETE "+strings.Replace(mistake, "/ben/", "/ann/", 1)+"?media=true", "")
		ben.Call(200, mistakeFile, "{}")
		ann.Call(204, "DELETE "+mistake+"?media=true", "")
		s.Call(204, "DELETE /users/ann"+moderated+"?media=true", "")
		ann.Call(204, "DELETE "+forwarded+"?media=true", "")
		ann.Call(204, "DELETE "+late, "")
		ben.Call(404, fmt.Sprintf("POST /media/%s/renew", editFile), "{}")
		for renew, want := range map[string]int{mistakeFile: 404, moderatedFile: 404, forwardedFile: 200, lateFile: 200} {
			ben.Call(want, renew, "{}")
		}

		if to == "ben" && !s.history {
			ann.Call(409, "DELETE "+late+"?media=true", "")
		} else {
			ann.Call(204, "DELETE "+late+"?media=true", "")
			ben.Call(404, lateFile, "{}")
		}
	}
}

func (s *shop) purge(user string) map[string]any {
	s.Call(202, "POST /users/"+user+"/purge", "")
	awaitCount(s.Backend, "/users/"+user+"/purge", "DONE", 1)
	return s.Call(200, "GET /users/"+user+"/purge", "")
}

// purgeAmongHonest purges a spammer's messages from a group in which they alternate with legitimate messages. One
// member has acked the spam, a second has only fetched it, and a third was offline.
func (s *shop) purgeAmongHonest() {
	const honest = 150
	author, acker, fetcher, absent, spammer := s.device("author"), s.device("acker"), s.device("fetcher"), s.device("absent"), s.device("spammer")
	group := s.group("author", "acker", "fetcher", "absent", "spammer")
	postByBackend(spammer, 200, "acker", "stays in the history")
	brief := postForID(spammer, "acker", "brief", "ttl", "3s")
	var orders []any
	for range honest {
		postByBackend(spammer, 200, group, "spam")
		orders = append(orders, postByBackend(author, 200, group, "honest")["order"])
	}
	ackUntil(acker, inBase64("honest"), honest)
	ackUntil(author, inBase64("spam"), honest)
	fetcher.Call(200, "GET /messages", "")
	if s.history {
		awaitCount(acker, "/conversations/spammer/messages", brief, 0)
	}

	if out := s.purge("spammer"); out["warning"] != nil {
		s.T.Errorf("the purge of a name's first account has a warning: %v", out)
	}
	check := func(member harness.Backend, unread, removals int) (mail string) {
		s.T.Helper()
		awaitCount(member, "/conversations", fmt.Sprintf(`"unreadTotal":%d}`, unread), 1)
		mail = ackUntil(member, "removedBy", removals)
		awaitCount(member, "/conversations", fmt.Sprintf(`"unreadTotal":%d}`, unread), 1)
		return mail
	}
	if !strings.Contains(check(acker, honest, honest+2), `"replyTo":"`+brief) {
		s.T.Error("devices get no deletion for spam whose ttl has passed")
	}
	check(fetcher, honest, honest)
	check(absent, honest, honest)
	check(author, 0, honest)
	for _, order := range orders {
		awaitCount(author, fmt.Sprintf("/groups/%s/receipts?order=%s", group, order), `"absent","acker","fetcher"`, 1)
	}
}

func (s *shop) earlierAccount() {
	s.AddUsers("returns")
	s.Call(204, "DELETE /users/returns", "")
	s.AddUsers("returns")
	if out := s.purge("returns"); !strings.Contains(fmt.Sprint(out["warning"]), "earlier account") {
		s.T.Errorf("the purge does not say what it leaves: %v", out)
	}
}

// manyOrders takes a bot past a user's limit of groups, and then deletes it.
func (s *shop) manyOrders() {
	const limit, orders, atOnce = 1024, 1312, 32
	customer, stranger := s.device("customer"), s.device("stranger")
	s.AddUsers("clerk")
	create := func(from, to int) {
		var all sync.WaitGroup
		for first := from; first < from+atOnce; first++ {
			all.Go(func() {
				for n := first; n < to; n += atOnce {
					s.Call(201, "POST /groups", `{"owner":"clerk"}`, fmt.Sprint("Idempotency-Key: ", n))
				}
			})
		}
		all.Wait()
	}
	create(0, limit)
	if out := harness.JSON(s.Call(409, "PUT /group-keys/last", `{"owner":"clerk"}`)); !strings.Contains(out, "marked as a bot") {
		s.T.Errorf("the refusal does not say what helps: %s", out)
	}
	s.Call(200, "PUT /users/clerk", `{"bot":true}`)
	create(limit, orders)

	last := s.group("clerk", "customer")
	awaitCount(customer, "/messages", postForID(s.Backend, last, "shipped", "from", "clerk"), 1)
	customer.Call(200, "GET /users/clerk", "")
	stranger.Call(403, "GET /users/clerk", "")
	s.Call(409, "POST /users/clerk/devices", "{}")

	var listed []string
	for after, end := "", false; !end; {
		page := s.Call(200, "GET /groups?user=clerk&limit=256"+after, "")
		for _, g := range page["groups"].([]any) {
			listed = append(listed, fmt.Sprint(g.(map[string]any)["group"]))
		}
		after, end = fmt.Sprint("&after=", page["next"]), page["end"] == true
	}
	if len(listed) != orders+1 {
		s.T.Fatalf("the bot lists %d groups, want %d", len(listed), orders+1)
	}

	s.Call(204, "DELETE /users/clerk", "")
	awaitCount(customer, "/groups/"+last, `"role":"OWNER"`, 1)
	harness.Eventually(s.T, "the first group that the bot has left is gone", func() error {
		response, err := s.REST.Request(s.T.Context(), "GET", "/groups/"+slices.DeleteFunc(listed[:2:2], func(id string) bool { return id == last })[0], "")
		if err == nil && response.Body.Close() == nil && response.StatusCode != http.StatusNotFound {
			err = errors.New(response.Status)
		}
		return err
	})
	s.AddUsers("clerk")
	linkByBackend(s.Backend, "clerk")
}
