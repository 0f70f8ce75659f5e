package node

import (
	"archive/zip"
	"io/fs"
	"net/http"
	"strings"
	"testing"
)

// The debug archive matters most for a node whose loop hangs. That node must still show where the
// loop hangs, and collect the other nodes' files.
func TestDebugArchiveWhileTheLoopHangs(t *testing.T) {
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	w := &testCluster{t: t}
	one := w.start(t.TempDir(), nil)
	w.until(one, "the first node is ready", ready(1))
	two := w.start(t.TempDir(), nil)
	defer w.end(two, one)
	w.until(one, "both nodes are ready", ready(2))

	hangs, release := make(chan struct{}), make(chan struct{})
	defer close(release)
	if !one.first.conns.Post(func() { close(hangs); <-release }) {
		t.Fatal("the loop takes no work")
	}
	<-hangs

	code, body := w.admin(one, http.MethodGet, "/v1/debug")
	archive, err := zip.NewReader(strings.NewReader(body), int64(len(body)))
	if err != nil {
		t.Fatalf("status %d: %v: %.200s", code, err, body)
	}
	for name, want := range map[string]string{
		"manifest.json":         `"file": "status.json"`,
		"node-1/goroutines.txt": "TestDebugArchiveWhileTheLoopHangs.func",
		"node-1/log.txt":        "this node is a member",
		"node-1/metrics.txt":    "go_goroutines",
		"node-2/about.json":     two.dir.Node(),
	} {
		if text, err := fs.ReadFile(archive, name); !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q: %v: %.2000s", name, want, err, text)
		}
	}
}
