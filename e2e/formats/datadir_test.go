package formats

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/nodetest"
)

// century is the life of the fixtures' messages and token. The clock check cannot
// disturb the tests either: a gap since the last run only suspends expiry.
const century = 36500 * 24 * time.Hour

const released = "testdata/format3-db1db47.tar.gz"

// Every directory that a release wrote must open with nothing lost, from Badger
// (written before the last checkpoint) and from the log (written after it).
func TestReleasedDirectoriesOpen(t *testing.T) {
	t.Parallel()
	archives := fixtures(t, "testdata/*.tar.gz")
	if !slices.Contains(archives, filepath.FromSlash(released)) {
		t.Fatalf("the fixtures %v lack %s", archives, released)
	}
	for _, archive := range archives {
		t.Run(filepath.Base(archive), func(t *testing.T) {
			t.Parallel()
			dir := unpack(t, archive)
			s := start(t, dir)
			bob := string(read(t, dir, "token")) // signed by the old binary
			alice, tablet, carol := s.login("alice", 1), s.login("bob", 2), s.login("carol", 1)
			dave, mallory := s.login("dave", 1), s.login("mallory", 1)

			s.expect(bob, "GET /v1/users/alice", "", `"name":"Alice Liddell"`, `"about":"down the rabbit hole"`)
			s.expect(bob, "GET /v1/devices", "", `"name":"phone"`, `"name":"tablet"`)
			s.expectMailbox(alice, "bob has 1", "carol has 1")
			s.expectMailbox(carol)

			// A repeated send is recognized, a blocked one is dropped, and a new one goes on
			// with the conversation's order.
			s.expect(alice, "POST /v1/messages", message("bob", 2), `"duplicate":true`, `"order":"2"`)
			s.expect(alice, "POST /v1/messages", message("bob", 3), `"duplicate":true`, `"order":"3"`)
			s.expect(mallory, "POST /v1/messages", message("bob", 5))
			s.expect(mallory, "POST /v1/messages", message("dave", 6))
			s.expect(alice, "POST /v1/messages", message("bob", 7), `"order":"4"`)

			waiting := []string{"alice 2: waits in Badger", "alice 3: waits in the log", "alice 4: new"}
			s.expectMailbox(bob, waiting...)
			s.expectMailbox(tablet, append([]string{"alice 1: acked by the phone"}, waiting...)...)
			s.expectMailbox(dave)
		})
	}
}

// fixtures returns the archives that match, or with -short only the first, which is of the oldest format.
func fixtures(t *testing.T, pattern string) []string {
	t.Helper()
	archives, err := filepath.Glob(pattern)
	if err != nil || len(archives) == 0 {
		t.Fatalf("fixtures: %v, %v", archives, err)
	}
	if testing.Short() {
		return archives[:1]
	}
	return archives
}

func message(to string, n int) string {
	return fmt.Sprintf(`{"id":"01935b3e-6f2c-7a4e-9d1b-%012d","to":{"user":%q},"payload":"bmV3"}`, n, to)
}

// sparseFile is an entry of an archive. Files are preallocated, and almost all of their 130 MB are zeros.
type sparseFile struct {
	*tar.Header
	blocks map[int64][]byte // those with data, by offset
}

// inflated keeps the entries of each archive, because inflating one takes longer than testing it.
var inflated sync.Map

func inflate(t *testing.T, archive string) (entries []sparseFile) {
	t.Helper()
	if known, ok := inflated.Load(archive); ok {
		return known.([]sparseFile)
	}
	zipped, err := gzip.NewReader(bytes.NewReader(read(t, archive)))
	check(t, err)
	files, block, zeros := tar.NewReader(zipped), make([]byte, 1<<16), make([]byte, 1<<16)
	for {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			inflated.Store(archive, entries)
			return entries
		}
		check(t, err)
		blocks := map[int64][]byte{}
		for at := int64(0); at < h.Size; at += int64(len(block)) {
			n, err := io.ReadFull(files, block[:min(int64(len(block)), h.Size-at)])
			if check(t, err); !bytes.Equal(block[:n], zeros[:n]) {
				blocks[at] = bytes.Clone(block[:n])
			}
		}
		entries = append(entries, sparseFile{h, blocks})
	}
}

// unpack extracts an archive into a new directory, and keeps the files sparse.
func unpack(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	for _, entry := range inflate(t, archive) {
		path := filepath.Join(dir, filepath.Clean("/"+entry.Name))
		if entry.FileInfo().IsDir() {
			check(t, os.Mkdir(path, 0o700))
			continue
		}
		f, err := os.Create(path)
		check(t, err)
		for at, block := range entry.blocks {
			_, err := f.WriteAt(block, at)
			check(t, err)
		}
		check(t, errors.Join(f.Truncate(entry.Size), f.Close()))
	}
	return dir
}

func read(t *testing.T, path ...string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return data
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// server is a node that runs on an unpacked fixture.
type server struct {
	*nodetest.Node
	t *testing.T
}

func start(t *testing.T, dir string, changes ...func(*node.Config)) *server {
	t.Helper()
	cfg := nodetest.Config(t)
	cfg.Data, cfg.Shards, cfg.TimeToLive = filepath.Join(dir, "data"), node.DefaultConfig().Shards, century
	return &server{nodetest.Start(t, cfg, changes...), t}
}

// call makes a REST call.
func (s *server) call(token, call, body string) (status int, text []byte) {
	s.t.Helper()
	method, path, _ := strings.Cut(call, " ")
	request, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.Addr()+path, strings.NewReader(body))
	check(s.t, err)
	request.Close = true
	request.Header.Set("Content-Type", "application/json")
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := http.DefaultClient.Do(request)
	check(s.t, err)
	text, err = io.ReadAll(response.Body)
	check(s.t, errors.Join(err, response.Body.Close()))
	return response.StatusCode, text
}

// expect makes a REST call that must succeed with a body that contains each of want.
func (s *server) expect(token, call, body string, want ...string) []byte {
	s.t.Helper()
	status, text := s.call(token, call, body)
	var compact bytes.Buffer
	if status/100 != 2 || json.Compact(&compact, text) != nil {
		s.t.Fatalf("%s: %d %s", call, status, text)
	}
	for _, w := range want {
		if !strings.Contains(compact.String(), w) {
			s.t.Errorf("%s: %s lacks %s", call, text, w)
		}
	}
	return text
}

// login returns a new token for a device, by the stored password hash.
func (s *server) login(user string, device int) string {
	s.t.Helper()
	var login struct{ Token string }
	body := fmt.Sprintf(`{"user":%q,"password":"correct horse","device":%d}`, user, device)
	check(s.t, json.Unmarshal(s.expect("", "POST /v1/tokens", body), &login))
	return login.Token
}

// expectMailbox compares the messages, receipts and group events that wait for a device.
func (s *server) expectMailbox(token string, want ...string) {
	s.t.Helper()
	var page struct {
		Messages []struct {
			Deliver *struct {
				From    struct{ User string }
				Order   string
				Payload []byte
			}
			Receipt    *struct{ By, DeliveredUpTo string }
			GroupEvent *struct{ By, Order string }
		}
	}
	check(s.t, json.Unmarshal(s.expect(token, "GET /v1/messages", ""), &page))
	var got []string
	for _, m := range page.Messages {
		switch {
		case m.Deliver != nil:
			got = append(got, fmt.Sprintf("%s %s: %s", m.Deliver.From.User, m.Deliver.Order, m.Deliver.Payload))
		case m.Receipt != nil:
			got = append(got, fmt.Sprintf("%s has %s", m.Receipt.By, m.Receipt.DeliveredUpTo))
		case m.GroupEvent != nil:
			got = append(got, fmt.Sprintf("%s %s: an event", m.GroupEvent.By, m.GroupEvent.Order))
		default:
			got = append(got, "another entry")
		}
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("mailbox: %q, want %q", got, want)
	}
}
