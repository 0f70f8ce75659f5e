package node_test

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/nodetest"
	"github.com/rookery-im/rookery/transport/session"
)

// BenchmarkClosedGroups compares the list and the first login of a courier who has had 20,000 orders with
// those of one who has had none. Both have one open order. The export must have every order.
func BenchmarkClosedGroups(b *testing.B) {
	const orders, workers = 20_000, 50
	unlimited := session.Rate{PerSecond: 1_000_000, Burst: 1_000_000}
	n := nodetest.Start(b, nodetest.Config(b), func(c *node.Config) {
		c.History, c.Requests, c.ServerRequests = node.HistoryForever, unlimited, unlimited
	})
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: workers}}
	b.Cleanup(client.CloseIdleConnections)
	var created struct{ Key string }
	caller{b, client, "http://" + n.AdminAddr() + "/v1", ""}.decode("POST /api-keys", "{}", &created)
	backend := caller{b, client, "http://" + n.Addr() + "/v1/server", created.Key}
	order := func(courier string, number int) string {
		var made struct{ Group string }
		backend.decode(fmt.Sprint("PUT /group-keys/", courier, number), fmt.Sprintf(`{"owner":%q}`, courier), &made)
		return made.Group
	}
	login := func(courier string) caller {
		var device struct{ Token string }
		backend.decode("POST /users/"+courier+"/devices", `{"replaceOldest":true}`, &device)
		return caller{b, client, "http://" + n.Addr() + "/v1", device.Token}
	}

	couriers := []string{"novice", "veteran"}
	for _, courier := range couriers {
		backend.call("PUT /users/"+courier, "")
		order(courier, -1)
	}
	var running sync.WaitGroup
	for first := range workers {
		running.Go(func() {
			for i := first; i < orders && !b.Failed(); i += workers {
				backend.call("POST /groups/"+order("veteran", i)+"/close", "")
			}
		})
	}
	running.Wait()

	for _, courier := range couriers {
		b.Run("login/"+courier, func(b *testing.B) {
			for b.Loop() {
				login(courier).call("GET /messages", "")
			}
		})
		b.Run("list/"+courier, func(b *testing.B) {
			device := login(courier)
			for b.Loop() {
				device.call("GET /conversations", "")
				device.call("GET /groups", "")
			}
		})
	}
	b.Run("export", func(b *testing.B) {
		for b.Loop() {
			if got := countClosed(b, backend.call("GET /users/veteran/export", "")); got != orders {
				b.Errorf("the export has %d closed groups, want %d", got, orders)
			}
		}
	})
}

func countClosed(b *testing.B, export []byte) int {
	archive, err := zip.NewReader(bytes.NewReader(export), int64(len(export)))
	if err != nil {
		b.Fatal(err)
	}
	groups, err := fs.ReadFile(archive, "groups.jsonl")
	if err != nil {
		b.Fatal(err)
	}
	return bytes.Count(groups, []byte(`"closed":true`))
}

// caller makes REST calls that must succeed, from any goroutine.
type caller struct {
	b           *testing.B
	client      *http.Client
	base, token string
}

func (c caller) call(call, body string) []byte {
	method, path, _ := strings.Cut(call, " ")
	request, err := http.NewRequestWithContext(c.b.Context(), method, c.base+path, strings.NewReader(body))
	if err != nil {
		c.b.Error(err)
		return nil
	}
	request.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token)
	}
	response, err := c.client.Do(request)
	if err != nil {
		c.b.Error(err)
		return nil
	}
	text, err := io.ReadAll(response.Body)
	if err = errors.Join(err, response.Body.Close()); err != nil || response.StatusCode/100 != 2 {
		c.b.Errorf("%s: %d %s, %v", call, response.StatusCode, text, err)
	}
	return text
}

func (c caller) decode(call, body string, into any) {
	if err := json.Unmarshal(c.call(call, body), into); err != nil {
		c.b.Error(call, err)
	}
}
