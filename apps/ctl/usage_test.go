package ctl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// The listing shows the percentage of disk and memory that each kind of data uses, and names the nodes that did not
// respond. It must not pass escape sequences from a node's error text to the terminal.
func TestUsageListing(t *testing.T) {
	f := &fake{Server: httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"nodes":[{"node":1,"residentBytes":9000000,
			"disk":{"bytes":4000000,"kinds":[{"kind":"history","bytes":3000000},{"kind":"raft log","bytes":1000000}]},
			"memory":{"bytes":10000000,"kinds":[{"kind":"garbage","bytes":10000000}]}}],
			"mailboxes":[{"user":"bob","shard":3,"entries":20,"bytes":4096}],"partial":true,"unanswered":[{"node":2,"error":"gone\u001b[2J"}]}`)
	}))}
	defer f.Close()

	text, err := f.call(t, "usage")
	words := strings.Join(strings.Fields(text), " ")
	for _, want := range []string{"Node 1: 4.0 MB on disk, 10.0 MB of memory (9.0 MB resident)", "history 3.0 MB 75%", "garbage 10.0 MB 100%", "bob 3 20 4096", "could not count", "Node 2 is missing"} {
		if err != nil || !strings.Contains(words, want) || strings.Contains(text, "\x1b") {
			t.Fatalf("%q is missing: %v\n%s", want, err, text)
		}
	}
}
