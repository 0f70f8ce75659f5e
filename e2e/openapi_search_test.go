//go:build e2e

package e2e

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
)

// export returns the entries of an export by name.
func (c mediaClient) export(path string) map[string]string {
	c.t.Helper()
	_, body := c.exchange(200, "GET", path, "")
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		c.t.Fatal(err)
	}
	entries := map[string]string{}
	for _, f := range archive.File {
		data, err := fs.ReadFile(archive, f.Name)
		if entries[f.Name] = string(data); err != nil {
			c.t.Fatal(err)
		}
	}
	return entries
}

// search returns the ids of all results.
func (c mediaClient) search(query string) (ids []string) {
	c.t.Helper()
	for cursor := ""; cursor != "&before="; {
		var page struct {
			Messages []struct{ Deliver struct{ ID string } }
			Before   string
		}
		c.decode(200, "GET", "/v1/search?"+query+cursor, "", &page)
		for _, m := range page.Messages {
			ids = append(ids, m.Deliver.ID)
		}
		cursor = "&before=" + page.Before
	}
	return ids
}

// searchAndExport walks both. Neither may show what the caller's pages do not.
func (w *walk) searchAndExport(t *testing.T) {
	w.ask(t, 409, "GET /v1/search?q=a", w.alice, "")
	if len(w.server.mediaClient(w.alice).export("/v1/export")["profile.jsonl"]) == 0 {
		t.Error("without history, the export has no profile")
	}
	s := startWalkServer(t, "--shards", "4", "--history", "forever")
	tokens := s.people(1, "alice", "bob", "carol")
	client := func(token string) mediaClient {
		c := s.mediaClient(token)
		c.http = w.client()
		return c
	}
	alice, bob, carol, backend := client(tokens["alice/1"]), client(tokens["bob/1"]), client(tokens["carol/1"]), client(s.apiKey())
	team := alice.groupWith("carol")
	alice.say(team, "TEXT", "café secret")
	bob.exchange(403, "GET", "/v1/search?q=a&conversation="+team, "")
	alice.exchange(204, "PUT", "/v1/groups/"+team+"/members/bob", "{}")
	carol.say("alice", "TEXT", "café secret")
	alice.say("bob", "ENCRYPTED", "café")
	edited, deleted := alice.say("bob", "TEXT", "tea"), alice.say("bob", "TEXT", "café")
	alice.say("bob", "CONTROL", `{"edit":{"text":"CAFE"}}`, `"replyTo":"`+edited+`"`)
	alice.say("bob", "CONTROL", `{"delete":{}}`, `"replyTo":"`+deleted+`"`)
	want := []string{edited}
	for range 3 {
		want = append(want, alice.say(team, "IMAGE", `{"media":{"caption":"Caf\u00e9"}}`), carol.say("bob", "CUSTOM", `{"custom":{"type":"a","text":"un café"}}`))
	}
	all := bob.search("q=caf%C3%A9")
	if paged := bob.search("q=cafe&limit=1"); !slices.Equal(paged, all) || !slices.Equal(slices.Sorted(slices.Values(all)), slices.Sorted(slices.Values(want))) {
		t.Errorf("found %v, and in pages %v; want %v", all, paged, want)
	}
	for query, want := range map[string][]string{"q=tea": nil, "q=caption": nil, "q=cafe+un": {want[6], want[4], want[2]}, "q=cafe&conversation=alice": {edited}} {
		if got := bob.search(query); !slices.Equal(got, want) {
			t.Errorf("%s finds %v, want %v", query, got, want)
		}
	}
	for _, query := range []string{"", "q=+", "q=%CC%81", "q=a&before=x", "q=a&limit=0", "q=a&conversation=%2F"} {
		bob.exchange(400, "GET", "/v1/search?"+query, "")
	}
	bob.exchange(404, "GET", "/v1/search?q=a&conversation=g_x", "")

	file := bob.upload("name=my:cat.png", "image/png", []byte("a cat")).ID
	bob.putVault(0, file)
	bob.exchange(204, "PUT", "/v1/users/bob/blocks/carol", "")
	bob.exchange(400, "GET", "/v1/export?x=1", "")
	own := bob.export("/v1/export")
	backend.exchange(204, "PUT", "/v1/server/users/bob/ban", "")
	for _, entries := range []map[string]string{own, backend.export("/v1/server/users/bob/export")} {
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
