package api

import (
	"context"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/rookery-im/rookery/internal/domain/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/media"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/internal/destructive"
)

const withAPIKey = "Authorization: Bearer rookery_0123456789ab_secret"

type anyKey struct{}

func (anyKey) Check(context.Context, string) (bool, error) { return true, nil }

// newestWorld has every route, and accepts withAPIKey. A call that reaches its media service panics.
func newestWorld(t *testing.T) *world {
	return newWorld(t, func(c *Config) {
		c.History = func() bool { return true }
		c.Media.Service, c.APIKeys = struct{ media.Service }{}, anyKey{}
	})
}

// harmless are the writes that delete, remove and ban nothing, without /v1 or /v1/server.
var harmless = strings.Fields(`
	/users /users/{id} /users/{id}/devices /users/{id}/devices/{device}/tokens /devices /devices/{id} /tokens /issuer/tokens
	/messages /messages/ack /messages/read /typing /signals /conversations/{conversation}/mute /push
	/contacts/{user} /users/{id}/contacts/{user} /contacts/lookup /statuses /statuses/{id}/views
	/prekeys /prekeys/claim /identities /users/{id}/prekeys/claim /vault /reports /reports/{id}/resolve
	/groups /group-keys/{key...} /groups/{group} /groups/{group}/members /groups/{group}/members/{user}
	/groups/{group}/invites /groups/{group}/preview /groups/{group}/join
	/media /media/{id}/links /media/{id}/renew /uploads /uploads/{upload}`)

// Each route either destroys nothing, or refuses what it would ignore before it asks any actor.
func TestDestructiveCallsIgnoreNothing(t *testing.T) {
	fill := strings.NewReplacer("{id}", "alice", "{group}", "g_1", "{message}", idText, "{device}", "2")
	otherIDs := regexp.MustCompile(`\{\w+\}`)
	for pattern := range newestWorld(t).api.routes() {
		method, path, _ := strings.Cut(pattern, " ")
		if !destructive.Is(pattern) {
			reads := method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
			if !reads && !slices.Contains(harmless, strings.TrimPrefix(strings.TrimPrefix(path, "/v1"), "/server")) {
				t.Errorf("%s: if it deletes, removes or bans, add it to package destructive; otherwise list it as harmless", pattern)
			}
			continue
		}

		w, target := newestWorld(t), otherIDs.ReplaceAllString(fill.Replace(path), "carol")
		var headers []string
		if strings.HasPrefix(path, rest.ServerPath) {
			headers = []string{"Authorization:", withAPIKey}
		}
		for _, extra := range [][2]string{{"?dryRun=true", ""}, {"", `{"dryRun":true}`}} {
			got := w.do(method, target+extra[0], extra[1], headers...)
			if got.Code != http.StatusBadRequest || !strings.Contains(got.Body.String(), "dryRun") || len(w.asked) > 0 {
				t.Errorf("%s with %v: %d %s after asking %v", pattern, extra, got.Code, got.Body, w.asked)
			}
		}
	}
}

// The rule must not refuse what the document promises.
func TestDestructiveCallsTakeWhatIsDocumented(t *testing.T) {
	for path, item := range openAPI(t).Paths.Map() {
		for method, op := range item.Operations() {
			pattern := method + " " + path
			if !destructive.Is(pattern) {
				continue
			}
			inputs := destructiveInputs[pattern]
			if inputs.Body != (op.RequestBody != nil) {
				t.Errorf("%s: destructiveInputs and docs/openapi.yaml disagree about its body", pattern)
			}
			for _, p := range slices.Concat(item.Parameters, op.Parameters) {
				if p.Value.In == openapi3.ParameterInQuery && inputs.CheckQuery(p.Value.Name+"=true") != nil {
					t.Errorf("%s: destructiveInputs lacks its parameter %s", pattern, p.Value.Name)
				}
			}
		}
	}
}

// A caller who means one message must not clear the chat. Libraries' empty bodies do no harm.
func TestClearingAsClientsAskForIt(t *testing.T) {
	const path = "/v1/conversations/carol/messages"
	for _, c := range []struct{ query, body, refusal string }{
		{"", "", ""},
		{"?_=1700000000", "{ }\r\n", ""},
		{"?id=" + idText, "null", ""},
		{"", "[]", ""},
		{"", "\ufeff{}", ""},
		{"", `{"id":"` + idText + `"}`, "id: belongs in the query"},
		{"", "id=" + idText, "id: belongs in the query"},
		{"", `{"before":null}`, "before: unknown field"},
		{"", `["` + idText + `"]`, "body: must be empty for this call"},
		{"", `{} {"id":1}`, "body: must be empty for this call"},
		{"?id=" + idText + "&id=" + idText, "", "id: is given twice"},
		{"?a;id=" + idText, "", "query: is not well-formed"},
	} {
		w := newestWorld(t)
		w.script = func(*nodepb.Ask) (*nodepb.Answer, error) { return done(), nil }
		got := w.do("DELETE", path+c.query, c.body, "Content-Type:", "Content-Type: text/plain", "Origin: http://example.com")
		if cleared := got.Code == http.StatusNoContent; cleared != (c.refusal == "") || !strings.Contains(got.Body.String(), c.refusal) {
			t.Errorf("%q with %q: %d %s", c.query, c.body, got.Code, got.Body)
		}
	}
}

// A backend that names the author removes no message of anybody else.
func TestRemovalObeysItsAuthor(t *testing.T) {
	for call, want := range map[string]int{
		"carol?author=carol": 204, "carol?author=dave": 409, "g_1?author=carol": 204, "g_1?author=alice": 409,
	} {
		w := newestWorld(t)
		w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
			switch {
			case q.GetListGroups() != nil:
				return &nodepb.Answer{Body: &nodepb.Answer_GroupIds{GroupIds: &nodepb.GroupIDs{}}}, nil
			case q.GetFindMessage() != nil, q.GetGroup().GetFindMessage() != nil:
				return &nodepb.Answer{Body: &nodepb.Answer_FoundMessage{FoundMessage: &nodepb.FoundMessage{Order: 2, Author: "carol"}}}, nil
			case q.GetRemoveMessage() != nil && q.GetAsker() != "carol":
				t.Errorf("%s: removes the message of %s", call, q.GetAsker())
			}
			return done(), nil
		}
		target := "/v1/server/users/alice/conversations/" + strings.Replace(call, "?", "/messages/"+idText+"?", 1)
		if got := w.do("DELETE", target, "", "Authorization:", withAPIKey); got.Code != want {
			t.Errorf("%s: %d %s, want %d", call, got.Code, got.Body, want)
		}
	}
}

// Search reads neither channels nor encrypted messages, so an empty page would say that the words are not there.
func TestSearchSaysWhatItCannotRead(t *testing.T) {
	w := newestWorld(t)
	w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
		switch {
		case q.GetListChats() != nil:
			return &nodepb.Answer{Body: &nodepb.Answer_Chats{Chats: &nodepb.ChatList{}}}, nil
		case q.GetGroup().GetGet() != nil:
			view := &nodepb.GroupView{Channel: q.GetUser() == "g_channel", Encrypted: q.GetUser() == "g_secret"}
			return &nodepb.Answer{Body: &nodepb.Answer_Group{Group: view}}, nil
		}
		return &nodepb.Answer{Body: &nodepb.Answer_HistoryPage{HistoryPage: &nodepb.HistoryPage{}}}, nil
	}
	for group, want := range map[string]int{"g_channel": http.StatusBadRequest, "g_secret": http.StatusBadRequest, "g_team": http.StatusOK} {
		if got := w.do("GET", "/v1/search?q=bicycle&conversation="+group, ""); got.Code != want {
			t.Errorf("%s: %d %s", group, got.Code, got.Body)
		}
	}
}

// Until an upgrade is finalized, a node of the last release could take a closed group's readers for members.
func TestClosingNeedsTheLevel(t *testing.T) {
	w := newWorld(t, func(c *Config) {
		c.APIKeys, c.Level = anyKey{}, func() feature.Level { return feature.ClosedGroups - 1 }
	})
	got := w.do(http.MethodPost, "/v1/server/groups/g_1/close", "", "Authorization:", withAPIKey)
	if got.Code != http.StatusConflict || !strings.Contains(got.Body.String(), "upgrade finalize") || len(w.asked) > 0 {
		t.Errorf("%d %s after asking %v", got.Code, got.Body, w.asked)
	}
}
