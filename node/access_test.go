package node

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
)

// askOperator posts to the admin address, and returns one field of the answer.
func askOperator(t *testing.T, n *Node, path, field string) string {
	t.Helper()
	status, body := post(t, "http://"+n.AdminAddr()+path, "", "{}")
	var answer map[string]string
	if err := json.Unmarshal(body, &answer); err != nil || status != http.StatusCreated {
		t.Fatalf("%s: %d %s", path, status, body)
	}
	return answer[field]
}

// expectAnswer sends a request such as "POST /v1/users" with one header, and requires a status.
func expectAnswer(t *testing.T, n *Node, want int, call, header, body string) {
	t.Helper()
	method, path, _ := strings.Cut(call, " ")
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+n.Addr()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	request.Close = true
	request.Header.Set("Content-Type", "application/json")
	if name, value, found := strings.Cut(header, ": "); found {
		request.Header.Set(name, value)
	}

	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if answer, _ := io.ReadAll(response.Body); response.StatusCode != want {
		t.Errorf("%s %s: %s, want %d: %.200s", call, body, response.Status, want, answer)
	}
}

// A backend passes on the names that its users have chosen.
func TestNoNameOpensAnotherAccount(t *testing.T) {
	t.Parallel()
	n := startReady(t, func(c *Config) { c.History = HistoryForever })
	defer (&testCluster{t: t}).end(n)
	key := "Authorization: Bearer " + askOperator(t, n, "/v1/api-keys", "key")
	for _, user := range []string{"alice", "...", "a+b"} {
		expectAnswer(t, n, http.StatusCreated, "PUT /v1/server/users/"+user, key, "{}")
	}

	for _, name := range []string{"user:alice", "user%3Aalice", "user:...", "a%20b"} {
		expectAnswer(t, n, http.StatusBadRequest, "PUT /v1/server/users/"+name, key, "{}")
		expectAnswer(t, n, http.StatusBadRequest, "POST /v1/server/users/"+name+"/devices", key, "{}")
		expectAnswer(t, n, http.StatusBadRequest, "GET /v1/server/groups?user="+name, key, "")
		expectAnswer(t, n, http.StatusBadRequest, "POST /v1/server/media?type=document&user="+name, key, "a file")
	}

	expectAnswer(t, n, http.StatusCreated, "POST /v1/server/users/alice/devices", key, "{}")
	expectAnswer(t, n, http.StatusOK, "GET /v1/server/groups?user=a%2Bb", key, "")
	expectAnswer(t, n, http.StatusCreated, "POST /v1/server/media?type=document&user=a%2Bb", key, "a file")
	expectAnswer(t, n, http.StatusNotFound, "GET /v1/server/users/user:..", key, "")
	expectAnswer(t, n, http.StatusOK, "GET /v1/server/users/a+b/conversations/user:alice/messages", key, "")
}
