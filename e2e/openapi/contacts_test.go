//go:build linux

package openapi

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

func (w *walk) postStatus(t *testing.T, token, body string) string {
	t.Helper()
	return fmt.Sprint(w.Ask(t, 201, "POST /v1/statuses", token, body)["id"])
}

// contacts walks the calls of contacts and status posts.
func (w *walk) contacts(t *testing.T) {
	w.Ask(t, 204, "PUT /v1/contacts/bob", w.alice, "")
	w.Ask(t, 204, "PUT /v1/contacts/alice", w.bob, "")
	w.Ask(t, 204, "DELETE /v1/contacts/lookup", w.alice, "") // a user of that name
	w.Ask(t, 200, "GET /v1/contacts?after=a&limit=1", w.alice, "")
	w.Ask(t, 200, "POST /v1/contacts/lookup", w.alice, `{"users":["bob","nobody","*100#"]}`)
	w.Ask(t, 409, "GET /v1/users?q=b", w.alice, "")
	id := w.postStatus(t, w.alice, `{"kind":"TEXT","payload":"aGk","only":["bob"]}`)
	post := "/v1/statuses/" + id
	w.Ask(t, 200, "GET /v1/statuses?limit=1", w.bob, "")
	w.Ask(t, 200, "GET /v1/statuses?after="+id, w.bob, "")
	w.Ask(t, 204, "POST "+post+"/views", w.bob, "")
	w.Ask(t, 200, "GET "+post+"/views?limit=1", w.alice, "")
	w.Ask(t, 403, "GET "+post+"/views", w.bob, "")
	w.Ask(t, 403, "DELETE "+post, w.bob, "")
	w.Ask(t, 204, "DELETE "+post, w.alice, "")
	for _, call := range []string{"POST %s/views", "GET %s/views", "DELETE %s"} {
		w.Ask(t, 404, fmt.Sprintf(call, post), w.alice, "")
		w.Ask(t, 400, fmt.Sprintf(call, "/v1/statuses/s_x"), w.alice, "")
	}
	for _, call := range []string{"GET /v1/contacts?limit=0", "PUT /v1/contacts/alice", "DELETE /v1/contacts/g_x", "GET /v1/statuses?after=x"} {
		w.Ask(t, 400, call, w.alice, "")
	}
	w.Ask(t, 400, "POST /v1/contacts/lookup", w.alice, harness.LookupBody(0, 1001))
	for _, body := range []string{`{}`, `{"payload":"?"}`, `{"payload":"aGk=","only":[]}`, `{"payload":"aGk=","only":["bob"],"except":["bob"]}`} {
		w.Ask(t, 400, "POST /v1/statuses", w.alice, body)
	}
}

// directory finds people by a part of their name, and by their id in another case.
func (w *walk) directory(t *testing.T) {
	w.Server = startWalkServer(t, "--directory", "--shards", "4")
	w.Register(t, "alice")
	w.Register(t, "Marta5")
	alice, marta := w.Login(t, "alice"), w.Login(t, "Marta5")
	w.Ask(t, 200, "PATCH /v1/users/Marta5", marta, `{"name":"M. Núñez"}`)
	finds := func(call, body, want string) {
		t.Helper()
		if got := fmt.Sprint(w.Ask(t, 200, call, alice, body)["users"]); got != want {
			t.Errorf("%s %s finds %s, want %s", call, body, got, want)
		}
	}
	finds("POST /v1/contacts/lookup", `{"users":["marta5"]}`, "[]")
	finds("POST /v1/contacts/lookup", `{"users":["marta5","ALICE","Marta5","nobody"],"anyCase":true}`, "[Marta5 alice]")
	finds("GET /v1/users?q=nun+mar", "", "[map[name:M. Núñez user:Marta5]]")
	finds("GET /v1/users?q=arta", "", "[]")
	w.Ask(t, 400, "GET /v1/users?q=+", alice, "")
	w.Server.Ctl("user", "ban", "Marta5")
	finds("GET /v1/users?q=mar", "", "[]")
	w.Ask(t, 401, "GET /v1/users?q=a", marta, "")
	w.Ask(t, 204, "DELETE /v1/devices/1", alice, "")
	w.Ask(t, 401, "GET /v1/users?q=a", alice, "")
}

// addContactPools makes alice and bob each other's contacts, with posts. She has several,
// because she will delete some.
func (f *fuzz) addContactPools() {
	f.walk.Ask(f.t, 204, "PUT /v1/contacts/bob", f.alice, "")
	f.walk.Ask(f.t, 204, "PUT /v1/contacts/alice", f.bob, "")
	ids := []string{f.walk.postStatus(f.t, f.bob, `{"payload":"aGk=","except":["alice"]}`)}
	for _, token := range []string{f.alice, f.alice, f.alice, f.bob} {
		ids = append(ids, f.walk.postStatus(f.t, token, `{"payload":"aGk="}`))
	}
	for _, name := range []string{"viewStatus.id", "listStatusViews.id", "deleteStatus.id", "listStatuses.after"} {
		f.pools[name] = ids
	}
	for _, name := range []string{"lookupUsers.users", "only", "except", "listContacts.after", "listStatusViews.after"} {
		f.pools[name] = []string{"alice", "bob", "nobody"}
	}
}
