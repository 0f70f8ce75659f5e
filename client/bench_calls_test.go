package client_test

import (
	"bytes"
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// These benchmarks report the server's CPU time for large calls, and need Linux. To compare with a release:
//
//	go test ./client -run '^$' -bench Server -benchtime 3x -server OLD/bin/rookery
var otherServer = flag.String("server", "", "the binary that the tests start, in place of this checkout's")

// measuredNode is a node without rate limits, whose user alice has a client.
type measuredNode struct {
	*node
	alice *client.Client
	key   string // for the server API
}

func newMeasuredNode(b *testing.B) measuredNode {
	const unlimited = "1000000/1000000"
	n := newNode(b, "--shards", "64", "--rate-requests", unlimited, "--rate-server", unlimited, "--media-quota", "100GiB")
	socket := n.args[slices.Index(n.args, "--admin")+1]
	key, err := exec.Command(n.path, "ctl", "--admin", socket, "api-key", "create", "bench").Output()
	must(b, err)
	b.Cleanup(http.DefaultClient.CloseIdleConnections)
	return measuredNode{n, open(b, n.person("alice")), strings.TrimSpace(string(key))}
}

// backend calls the server API.
func (n measuredNode) backend(method, path, body string) error {
	request, err := http.NewRequestWithContext(n.t.Context(), method, n.url()+"/v1/server"+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + n.key}, "Content-Type": {"application/json"}, "Idempotency-Key": {rand.Text()}}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s", method, path, text)
	}
	return err
}

// createUsers creates accounts. If writing is set, each sends alice a message.
func (n measuredNode) createUsers(count int, writing bool) (users []string) {
	for i := range count {
		users = append(users, fmt.Sprint("user", i))
	}
	var workers sync.WaitGroup
	for part := range slices.Chunk(users, count/10) {
		workers.Go(func() {
			for _, user := range part {
				err := n.backend(http.MethodPut, "/users/"+user, "{}")
				if err == nil && writing {
					err = n.backend(http.MethodPost, "/messages", fmt.Sprintf(`{"from":%q,"to":{"user":"alice"},"payload":"aGk="}`, user))
				}
				if err != nil {
					n.t.Error(err)
					return
				}
			}
		})
	}
	workers.Wait()
	return users
}

// measure reports the server's CPU time for each of the units that one call handles.
func (n measuredNode) measure(b *testing.B, units float64, unit string, call func()) {
	before := n.cpuMicroseconds()
	for b.Loop() {
		call()
	}
	b.ReportMetric((n.cpuMicroseconds()-before)/float64(b.N)/units, "server-µs/"+unit)
}

// cpuMicroseconds adds utime and stime, which proc(5) gives in hundredths of a second.
func (n measuredNode) cpuMicroseconds() float64 {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.process.Process.Pid))
	if err != nil {
		n.t.Skip(err)
	}
	afterName := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	var user, system float64
	_, err = fmt.Sscan(afterName[11]+" "+afterName[12], &user, &system)
	must(n.t, err)
	return (user + system) * 10_000
}

// BenchmarkServerAddsMembers gives a group 1,000 members: at its creation, or afterwards in four calls.
func BenchmarkServerAddsMembers(b *testing.B) {
	for _, when := range []string{"creation", "afterwards"} {
		b.Run(when, func(b *testing.B) {
			n := newMeasuredNode(b)
			users := n.createUsers(1000, false)
			first, later := users, []string(nil)
			if when == "afterwards" {
				first, later = nil, users
			}
			n.measure(b, 1000, "member", func() {
				g, _, err := n.alice.CreateGroup(b.Context(), client.GroupDraft{Members: first})
				must(b, err)
				for part := range slices.Chunk(later, 250) {
					_, err := n.alice.AddMembers(b.Context(), g.ID, part)
					must(b, err)
				}

				// The message reaches the branches behind the events.
				_, err = n.alice.Send(b.Context(), client.GroupText(g.ID, "hello"))
				must(b, err)
				if g, err = n.alice.Group(b.Context(), g.ID); err != nil || g.MemberCount != 1001 {
					b.Fatal(g, err)
				}
				b.ReportMetric(float64(g.Order-1), "events")
			})
		})
	}
}

// BenchmarkServerExportsPhotos exports 116 MB that cannot be compressed.
func BenchmarkServerExportsPhotos(b *testing.B) {
	n, photo := newMeasuredNode(b), make([]byte, 2_000_000)
	for range 58 {
		_, _ = rand.Read(photo) // never fails
		_, _, err := n.alice.Upload(b.Context(), client.Attachment{Data: bytes.NewReader(photo), Size: int64(len(photo)), Kind: client.KindDocument})
		must(b, err)
	}
	n.measure(b, 1, "export", func() { must(b, n.alice.Export(b.Context(), io.Discard)) })
}

// BenchmarkServerListsConversations reads all pages of the list.
func BenchmarkServerListsConversations(b *testing.B) {
	for _, chats := range []int{300, 3000} {
		b.Run(fmt.Sprint(chats), func(b *testing.B) {
			n := newMeasuredNode(b)
			n.createUsers(chats, true)
			n.measure(b, 3000, "chat", func() {
				for range 3000 / chats {
					if list, err := n.alice.Conversations(b.Context()); err != nil || len(list) != chats {
						b.Fatal(len(list), err)
					}
				}
			})
		})
	}
}
