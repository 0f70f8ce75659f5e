package webapp

import (
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

const page = "<!doctype html><title>Rookery</title>"

func testFiles() fstest.MapFS {
	return fstest.MapFS{
		"index.html":          {Data: []byte(page)},
		"sw.js":               {Data: []byte("// worker")},
		"icon.png":            {Data: []byte("\x89PNG")},
		"assets/app-1a2b.css": {Data: []byte("a{}")},
	}
}

// newHandler answers 418 to the requests that the app passes on.
func newHandler(t *testing.T, cfg Config) http.Handler {
	t.Helper()
	h, err := New(cfg, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func do(h http.Handler, method, target string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// Only files with a hash in their name may be cached without asking, or an upgrade would not reach browsers.
func TestTypesAndCaching(t *testing.T) {
	h := newHandler(t, Config{Files: testFiles()})
	for target, want := range map[string]string{
		"/":                    "text/html; charset=utf-8|no-cache",
		"/?utm_source=mail":    "text/html; charset=utf-8|no-cache",
		"/sw.js":               "text/javascript; charset=utf-8|no-cache",
		"/icon.png":            "image/png|no-cache",
		"/assets/app-1a2b.css": "text/css; charset=utf-8|public, max-age=31536000, immutable",
	} {
		w := do(h, "GET", target)
		if got := w.Header().Get("Content-Type") + "|" + w.Header().Get("Cache-Control"); w.Code != 200 || got != want {
			t.Errorf("%s: %d %s, want 200 %s", target, w.Code, got, want)
		}
	}
	if w := do(h, "HEAD", "/"); w.Body.Len() != 0 || w.Header().Get("Content-Length") != strconv.Itoa(len(page)) {
		t.Errorf("HEAD gives %q with %v", w.Body, w.Header())
	}
}

// The API must keep answering unknown paths and methods with its problem documents.
func TestOtherRequestsArePassedOn(t *testing.T) {
	h := newHandler(t, Config{Files: testFiles()})
	for _, call := range []string{"POST /", "OPTIONS /", "GET /v1/", "GET /v1/nothing", "GET /healthz", "GET /assets", "GET /assets/", "GET //", "GET /assets/../sw.js"} {
		method, target, _ := strings.Cut(call, " ")
		if w := do(h, method, target); w.Code != http.StatusTeapot || len(w.Header()) != 0 {
			t.Errorf("%s: %d with %v", call, w.Code, w.Header())
		}
	}
}

// A share that no service worker has taken must lead to the app, also under a proxy's path.
func TestShareWithoutWorker(t *testing.T) {
	files := testFiles()
	if w := do(newHandler(t, Config{Files: files}), "POST", "/share"); w.Header().Get("Refresh") != "0; url=./#/share/lost" {
		t.Errorf("%d with %v", w.Code, w.Header())
	}
	delete(files, "sw.js")
	if w := do(newHandler(t, Config{Files: files}), "POST", "/share"); w.Code != http.StatusTeapot {
		t.Errorf("a page that takes no shares answers with %d", w.Code)
	}
}

func TestGzip(t *testing.T) {
	h := newHandler(t, Config{Files: testFiles()})
	for accept, want := range map[string]bool{"gzip, deflate, br, zstd": true, "br;q=1.0, GZIP; q=0.5": true, "gzip;q=0": false, "identity": false, "": false} {
		w := do(h, "GET", "/", "Accept-Encoding: "+accept)
		if got := w.Header().Get("Content-Encoding") == "gzip"; got != want || strings.Join(w.Header().Values("Vary"), ",") != "Accept-Encoding,Origin" {
			t.Fatalf("%q gives %v", accept, w.Header())
		}
		var body io.Reader = w.Body
		if want {
			var err error
			if body, err = gzip.NewReader(body); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := io.ReadAll(body); err != nil || string(got) != page {
			t.Errorf("%q gives %q, %v", accept, got, err)
		}
	}
}

func TestRevalidation(t *testing.T) {
	files := testFiles()
	h := newHandler(t, Config{Files: files})
	etag := do(h, "GET", "/").Header().Get("ETag")
	for _, tags := range []string{etag, `"other", ` + etag, strings.TrimPrefix(etag, "W/")} {
		if w := do(h, "GET", "/", "If-None-Match: "+tags); w.Code != 304 || w.Body.Len() != 0 || w.Header().Get("Content-Security-Policy") == "" {
			t.Errorf("%s gives %d with %v", tags, w.Code, w.Header())
		}
	}
	files["index.html"].Data = []byte("new")
	if w := do(newHandler(t, Config{Files: files}), "GET", "/", "If-None-Match: "+etag); w.Code != 200 {
		t.Errorf("a changed page gives %d", w.Code)
	}
}

// A media host may supply data, but never code.
func TestPolicy(t *testing.T) {
	for mediaURL, media := range map[string]string{
		"":                                     "'self' blob:",
		"https://cdn.example.org:8443/rookery": "'self' blob: https://cdn.example.org:8443",
		"https://cdn;script-src":               "'self' blob:",
	} {
		got := do(newHandler(t, Config{Files: testFiles(), MediaURL: mediaURL}), "GET", "/").Header().Get("Content-Security-Policy")
		for _, want := range []string{"default-src 'none';", "script-src 'self' 'wasm-unsafe-eval';", "style-src 'self';", "connect-src " + media + ";", "img-src " + media + ";", "frame-ancestors 'none'"} {
			if !strings.Contains(got, want) {
				t.Errorf("with %q the policy lacks %q: %s", mediaURL, want, got)
			}
		}
	}
}

// A build that adds a new type of file must fail here, and not when a node starts.
func TestEmbeddedFilesAreServed(t *testing.T) {
	h := newHandler(t, Config{})
	if w := do(h, "GET", "/"); !strings.Contains(w.Body.String(), "<title>Rookery</title>") {
		t.Errorf("the page is %q", w.Body)
	}
	err := fs.WalkDir(dist, "dist", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if w := do(h, "GET", strings.TrimPrefix(name, "dist")); w.Code != 200 {
				t.Errorf("%s gives %d", name, w.Code)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := New(Config{Files: fstest.MapFS{"a.wasm": {}}}, nil); err == nil {
		t.Error("a file of unknown type is accepted")
	}
}
