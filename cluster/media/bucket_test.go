package media

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/persistence/files"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// fakeBucket simulates behaviour that a real S3 server cannot be made to show. Package e2e/media
// tests with a real server.
func fakeBucket(t *testing.T, handler http.HandlerFunc) *Bucket {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	b, err := NewBucket(BucketConfig{URL: "s3://bucket/p", Endpoint: server.URL, Region: "here", AccessKey: "key", Secret: "secret"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	return b
}

func TestParseBucketURL(t *testing.T) {
	for text, want := range map[string]string{
		"s3://media": "c/", "s3://media/": "c/", "s3://media/a/b/": "a/b/c/",
		"media": "", "https://media/a": "", "s3://": "", "s3://host:9000/media": "", "s3://media//a": "", "s3://media/a/../b": "", "s3://media/a?b": "",
	} {
		name, prefix, err := ParseBucketURL(text)
		if got := (&Bucket{prefix: prefix}).folder("c"); (err != nil) != (want == "") || err == nil && (name != "media" || got != want) {
			t.Errorf("%s gives %q, %q, %v; want the folder %q", text, name, got, err, want)
		}
	}
}

func TestDownloadResumesAfterS3HangsUp(t *testing.T) {
	dir, err := files.Open(files.Config{Path: t.TempDir(), Free: func(string) (int64, error) { return 1 << 40, nil }})
	if err != nil {
		t.Fatal(err)
	}
	spool, err := dir.NewSpool()
	if err != nil {
		t.Fatal(err)
	}
	defer spool.Close()
	data := strings.Repeat("0123456", files.BlockSize/2)
	if err := errors.Join(spool.Fill(strings.NewReader(data))); err != nil {
		t.Fatal(err)
	}
	var requests atomic.Int32
	b := fakeBucket(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		var offset int
		_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &offset)
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		w.Header().Set("Content-Length", fmt.Sprint(len(data)-offset))
		_, _ = io.WriteString(w, data[offset:min(len(data), offset+files.BlockSize+100)])
	})
	content := files.NewReader(spool.Describe(), b.sources(t.Context(), "c", "name")...)
	got, err := io.ReadAll(content)
	if err = errors.Join(err, content.Close()); err != nil || string(got) != data || requests.Load() != 4 {
		t.Errorf("read %d of %d bytes with %d requests: %v", len(got), len(data), requests.Load(), err)
	}
}

// A sweep goes through the bucket in steps, and deletes only what a file's actor denies.
func TestSweepAsksOnlyAboutUnrecordedObjects(t *testing.T) {
	name := func(letter string) string { return strings.Repeat(letter, 24) + "." + strings.Repeat(letter, 24) }
	used, pending, unanswered, orphan, elsewhere := name("a"), name("b"), name("c"), name("d"), name("e")
	var mu sync.Mutex
	var deleted, asked []string
	bucket := fakeBucket(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			mu.Lock()
			defer mu.Unlock()
			deleted = append(deleted, r.URL.Path)
			w.WriteHeader(http.StatusNoContent)
			return
		}
		listing := ""
		for _, name := range []string{used, pending, unanswered, orphan, elsewhere, "notes.txt"} {
			if key := "p/c/" + name; key > r.URL.Query().Get("start-after") {
				listing += "<Contents><Key>" + key + "</Key></Contents>"
			}
		}
		_, _ = io.WriteString(w, "<ListBucketResult>"+listing+"</ListBucketResult>")
	})
	cfg := Config{Node: "here"}
	cfg.ShardOf = func(actor string) uint32 {
		if actor == ident.ActorOfFile(elsewhere) {
			return 2
		}
		return 1
	}
	cfg.Ask = func(_ context.Context, ask *nodepb.Ask) (*nodepb.Answer, error) {
		asked = append(asked, ask.GetUser())
		view := &nodepb.MediaView{}
		switch ask.GetUser() {
		case ident.ActorOfFile(unanswered):
			return nil, context.DeadlineExceeded
		case ident.ActorOfFile(pending):
			view.File = &storepb.MediaFile{Name: pending}
		}
		return &nodepb.Answer{Body: &nodepb.Answer_Media{Media: view}}, nil
	}
	s := &sweeper{cfg: cfg, records: records{cfg.Ask}, replicas: &replicas{cfg: cfg}}
	s.replicas.repairs = newRepairs(s.replicas)
	v := &control.View{Cluster: "c", Shards: 2, Members: []control.Member{{Number: 1, Node: "here"}}, Replicas: [][]uint16{{1}, {1}, {2}}}
	for _, want := range []string{pending, unanswered, elsewhere, ""} {
		if err := s.deleteOrphans(t.Context(), bucket, v, map[string]int64{used: 1}, 2); s.listed != want || (err != nil) != (want == unanswered) {
			t.Fatalf("the sweep stopped at %q with %v, want %q", s.listed, err, want)
		}
	}
	mu.Lock()
	defer mu.Unlock()
	if len(asked) != 3 || !slices.Equal(deleted, []string{"/bucket/p/c/" + orphan}) {
		t.Errorf("the sweep asked %q and deleted %q", asked, deleted)
	}
}
