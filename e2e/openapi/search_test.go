//go:build linux

package openapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// searchMessages returns the ids of all results.
func searchMessages(c harness.MediaClient, query string) (ids []string) {
	c.T.Helper()
	for cursor := ""; cursor != "&before="; {
		var page struct {
			Messages []struct{ Deliver struct{ ID string } }
			Before   string
		}
		c.Decode(200, "GET", "/v1/search?"+query+cursor, "", &page)
		for _, m := range page.Messages {
			ids = append(ids, m.Deliver.ID)
		}
		cursor = "&before=" + page.Before
	}
	return ids
}

// searchAndExport tests search and export. Neither may show a message that the caller's history pages omit.
func (w *walk) searchAndExport(t *testing.T) {
	w.Ask(t, 409, "GET /v1/search?q=a", w.alice, "")
	if len(w.Server.MediaClient(w.alice).Export("/v1/export")["profile.jsonl"]) == 0 {
		t.Error("without history, the export has no profile")
	}
	s := startWalkServer(t, "--shards", "4", "--history", "forever")
	tokens := s.People(1, "alice", "bob", "carol")
	client := func(token string) harness.MediaClient {
		c := s.MediaClient(token)
		c.HTTP = w.Client()
		return c
	}
	alice, bob, carol, backend := client(tokens["alice/1"]), client(tokens["bob/1"]), client(tokens["carol/1"]), client(s.APIKey())
	team := alice.GroupWith("carol")
	alice.Say(team, "TEXT", "café secret")
	bob.Exchange(403, "GET", "/v1/search?q=a&conversation="+team, "")
	alice.Exchange(204, "PUT", "/v1/groups/"+team+"/members/bob", "{}")
	carol.Say("alice", "TEXT", "café secret")
	alice.Say("bob", "ENCRYPTED", "café")
	edited, deleted := alice.Say("bob", "TEXT", "tea"), alice.Say("bob", "TEXT", "café")
	alice.Say("bob", "CONTROL", `{"edit":{"text":"CAFE"}}`, `"replyTo":"`+edited+`"`)
	alice.Say("bob", "CONTROL", `{"delete":{}}`, `"replyTo":"`+deleted+`"`)
	want := []string{edited}
	for range 3 {
		want = append(want, alice.Say(team, "IMAGE", `{"media":{"caption":"Caf\u00e9"}}`), carol.Say("bob", "CUSTOM", `{"custom":{"type":"a","text":"un café"}}`))
	}
	all := searchMessages(bob, "q=caf%C3%A9")
	if paged := searchMessages(bob, "q=cafe&limit=1"); !slices.Equal(paged, all) || !slices.Equal(slices.Sorted(slices.Values(all)), slices.Sorted(slices.Values(want))) {
		t.Errorf("found %v, and in pages %v; want %v", all, paged, want)
	}
	for query, want := range map[string][]string{"q=tea": nil, "q=caption": nil, "q=cafe+un": {want[6], want[4], want[2]}, "q=cafe&conversation=alice": {edited}} {
		if got := searchMessages(bob, query); !slices.Equal(got, want) {
			t.Errorf("%s finds %v, want %v", query, got, want)
		}
	}
	for _, query := range []string{"", "q=+", "q=%CC%81", "q=a&before=x", "q=a&limit=0", "q=a&conversation=%2F"} {
		bob.Exchange(400, "GET", "/v1/search?"+query, "")
	}
	bob.Exchange(404, "GET", "/v1/search?q=a&conversation=g_x", "")

	file := bob.Upload("name=my:cat.png", "image/png", []byte("a cat")).ID
	bob.PutVault(0, file)
	bob.Exchange(204, "PUT", "/v1/users/bob/blocks/carol", "")
	bob.Exchange(400, "GET", "/v1/export?x=1", "")
	own := bob.Export("/v1/export")
	backend.Exchange(204, "PUT", "/v1/server/users/bob/ban", "")
	for _, entries := range []map[string]string{own, backend.Export("/v1/server/users/bob/export")} {
		for name, text := range map[string]string{
			"blocks.jsonl": "carol", "groups.jsonl": "Team", "vault-media.jsonl": file, "waiting.jsonl": "un café", "conversations.jsonl": "alice",
			"history/1-" + team + ".jsonl": want[1], "history/2-alice.jsonl": "CAFE", "files/" + file + "-my_cat.png": "a cat", "export.json": "bob",
		} {
			if !strings.Contains(entries[name], text) {
				t.Errorf("%s lacks %q: %s", name, text, entries[name])
			}
		}
		if text := fmt.Sprint(entries); strings.Contains(text, "argon2") || strings.Contains(text, "secret") {
			t.Errorf("the export shows too much: %s", text)
		}
	}
}
