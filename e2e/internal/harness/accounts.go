//go:build linux

package harness

import (
	"fmt"
	"strings"
	"testing"
)

// KeyReader is a server with the users ann, ben, cat and ola. Ola has published keys.
type KeyReader struct{ Accounts }

// NewKeyReader starts the server with these flags, and creates its users.
func NewKeyReader(t *testing.T, flags ...string) KeyReader {
	w := NewCaller(t, StartServer(t, append(flags, "--shards", "2", "--rate-requests", "100000/100000")...))
	r := KeyReader{NewAccounts(t, w)}
	r.Add("ann", "ben", "cat", "ola")
	r.May("ola", "PUT /prekeys", `{"suite":"rookery.olm.v1","identity":"aGk=","certificate":"aGk=","registrationId":2}`)
	return r
}

// Accounts makes REST calls as a server's backend or as its users, each of whom has one device. Its methods take a user's
// name in place of a token.
type Accounts struct {
	*Caller
	T      *testing.T
	Tokens map[string]string // "backend" has the API key
}

// NewAccounts creates an API key for the backend. Use Add to create users.
func NewAccounts(t *testing.T, c *Caller) Accounts {
	return Accounts{c, t, map[string]string{"backend": c.Server.APIKey()}}
}

// Add creates users with one device each.
func (a Accounts) Add(users ...string) {
	for _, user := range users {
		a.May("backend", "PUT /server/users/"+user, "")
		a.Tokens[user] = fmt.Sprint(a.May("backend", "POST /server/users/"+user+"/devices", "")["token"])
	}
}

// Gets makes a REST call as user. It expects a refusal with the given reason, or success if reason is empty.
func (a Accounts) Gets(reason, user, call, body string) map[string]any {
	a.T.Helper()
	status, out := a.Try(a.T, a.Client(), strings.Replace(call, " ", " /v1", 1), a.Tokens[user], body)
	if got, _ := out["reason"].(string); got != reason || (status < 300) != (reason == "") {
		a.T.Errorf("%s: %s %s: %d %v, want the reason %q", user, call, body, status, out, reason)
	}
	return out
}

// May makes a call that must succeed.
func (a Accounts) May(user, call, body string) map[string]any {
	a.T.Helper()
	return a.Gets("", user, call, body)
}

// Writes sends a direct message with the given JSON fields. It expects a refusal with the given reason, or success if
// reason is empty.
func (a Accounts) Writes(reason, from, to, fields string) map[string]any {
	a.T.Helper()
	return a.Gets(reason, from, "POST /messages", fmt.Sprintf(`{"id":%q,"to":{"user":%q},%s}`, NewID(), to, fields))
}

// Group has the backend create a group, and returns its path.
func (a Accounts) Group(body string) string {
	return fmt.Sprint("/groups/", a.May("backend", "POST /server/groups", body)["group"])
}

// PlainFields and ControlFields are the JSON fields of a text message and of a control message.
const PlainFields, ControlFields = `"payload":"aGk="`, `"kind":"CONTROL","payload":"aGk="`
