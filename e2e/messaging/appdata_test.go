//go:build linux

package messaging

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// checkGroupKeys races for one key through all nodes: after a call that failed halfway, and after a deletion.
func checkGroupKeys(t *testing.T, nodes ...harness.Backend) {
	const key = "/group-keys/order:1/%C3%BC"
	b, seen := nodes[0], map[any]bool{}
	b.AddUsers("seller", "buyer")
	b.Call(404, "PUT "+key, `{"owner":"nobody"}`)
	for round, owner := range []string{"seller", "buyer"} {
		b.Call(404, "GET "+key, "")
		var racing sync.WaitGroup
		answers := make([]string, 2*len(nodes))
		for i := range answers {
			racing.Go(func() { answers[i] = rawCall(t, nodes[i/2].REST, "PUT", key, fmt.Sprintf(`{"owner":%q}`, owner)) })
		}
		racing.Wait()
		found := b.Call(200, "GET /group-keys/order%3A1%2F%C3%BC", "")
		id, all := fmt.Sprint(found["group"]), strings.Join(answers, "\n")
		undecided, created := strings.Count(all, "503 Service"), strings.Count(all, "201 Created")
		if seen[id] = true; len(seen) != round+1 || found["key"] != "order:1/ü" || found["memberCount"] != 1.0 ||
			created > 1 || created+undecided == 0 || strings.Count(all, id)+undecided != len(answers) {
			t.Errorf("found %v after\n%s", found, all)
		}
		again := b.Call(200, "PUT "+key, fmt.Sprintf(`{"owner":"nobody","members":[%q,"absent"]}`, owner))
		if got := fmt.Sprint(again["notAdded"]); got != "[map[code:not_found user:absent]]" {
			t.Errorf("a repeated call has notAdded %s", got)
		}
		b.Call(204, "DELETE /groups/"+id, "")
	}
}

// rawCall returns the status and the body as they came.
func rawCall(t *testing.T, c *harness.REST, method, path, body string) string {
	response, err := c.Request(t.Context(), method, path, body)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.Status + " " + string(text)
}

// checkDataAndDrafts writes as a backend, and reads as a user on another node.
func checkDataAndDrafts(t *testing.T, b harness.Backend, other *harness.Server) {
	const data = `"data":{"z":12345678901234567890123,"a":[1.10,null]}`
	b.AddUsers("reader")
	b.Call(201, "PUT /users/helper", `{"bot":true,`+data+`}`)
	b.Call(200, "PUT /users/helper", `{"about":"Ask me","data":null}`)
	group := fmt.Sprint(b.Call(201, "PUT /group-keys/secret", `{"owner":"helper","members":["reader"],`+data+`}`)["group"])
	b.Call(200, "PATCH /groups/"+group, `{"name":"Order"}`)
	for _, bad := range []string{`[]`, `{"a":1,"a":2}`, `{"a":"\ud800"}`, `{"a":"` + strings.Repeat("x", 4089) + `"}`, strings.Repeat(`{"a":`, 17) + "1" + strings.Repeat("}", 17)} {
		b.Call(400, "PUT /users/helper", `{"data":`+bad+`}`)
	}
	reader := other.Client(linkByBackend(b, "reader"))
	expect := func(method, path, body, want string) {
		harness.Eventually(t, path+" has "+want, func() error {
			if got := rawCall(t, reader, method, path, body); !strings.Contains(got, want) || strings.Contains(got, "secret") {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
	expect("GET", "/v1/users/helper", "", `"about":"Ask me","bot":true,`+data)
	expect("GET", "/v1/groups/"+group, "", data)
	expect("PATCH", "/v1/users/reader", `{"bot":true}`, "400 Bad")
	expect("PATCH", "/v1/users/reader", `{"data":{}}`, "400 Bad")
	expect("PATCH", "/v1/groups/"+group, `{"data":{}}`, "403 Forbidden")
	b.Call(200, "PUT /users/helper", `{"data":{ }}`)
	expect("GET", "/v1/users/helper", "", `"bot":true}`)

	stream, err := reader.Request(t.Context(), "GET", "/v1/events", "")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	lines := bufio.NewScanner(stream.Body)
	// await reads up to a line with end, and reports whether one had text.
	await := func(end, text string) (found bool) {
		for lines.Scan() {
			if found = found || strings.Contains(lines.Text(), text); strings.Contains(lines.Text(), end) {
				return found
			}
		}
		t.Fatalf("the stream ended before %s: %v", end, lines.Err())
		return false
	}
	await("dataJson", "")
	for _, to := range []string{"reader", group} {
		harness.Eventually(t, "a draft reaches "+to, func() error { // a change of leader may lose one
			id := harness.NewID()
			b.Call(204, "POST /typing", fmt.Sprintf(`{"from":"helper","conversation":%s,"id":%q,"draft":"so far, %s"}`, harness.ConversationText(to), id, to))
			b.Call(200, "POST /messages", fmt.Sprintf(`{"from":"helper","to":%s,"id":%q,"kind":"CUSTOM","mentions":["reader"]}`, harness.ConversationText(to), id))
			if !await(`"mentions":["reader"]`, "so far, "+to) {
				return fmt.Errorf("%s had none", id)
			}
			return nil
		})
	}
}
