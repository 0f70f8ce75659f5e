// Package webapp serves the web app, whose built files are in the binary.
//
// The source is in web/app. Its build writes dist, which is committed so that
// go install needs no Node.js.
package webapp

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
)

//go:embed dist
var dist embed.FS

// Config configures the handler.
type Config struct {
	// MediaURL is where signed links to media point, if not to the page's own origin.
	MediaURL string
	// Files replaces the embedded app. It must have an index.html.
	Files fs.FS
	Site  Site
}

// fileType is fixed by extension, because package mime reads the system's tables.
type fileType struct {
	contentType string
	compress    bool
}

var fileTypes = map[string]fileType{
	".html":        {"text/html; charset=utf-8", true},
	".js":          {"text/javascript; charset=utf-8", true},
	".css":         {"text/css; charset=utf-8", true},
	".txt":         {"text/plain; charset=utf-8", true},
	".json":        {"application/json", true},
	".webmanifest": {"application/manifest+json", true},
	".svg":         {"image/svg+xml", true},
	".png":         {"image/png", false},
	".gz":          {"application/gzip", false},
}

type file struct {
	fileType
	cacheControl string
	// load runs at the first request, so that a node starts without this work.
	load func() (content, error)
}

type content struct {
	plain, gzipped []byte
	etag           string
}

type handler struct {
	files  map[string]file // by URL path
	policy string
	next   http.Handler
}

// New returns a handler that answers GET and HEAD for the app's files, and the manifest's
// share target. It passes every other request to next.
func New(cfg Config, next http.Handler) (http.Handler, error) {
	files := cfg.Files
	var err error
	if files == nil {
		if files, err = fs.Sub(dist, "dist"); err != nil {
			return nil, fmt.Errorf("webapp: %w", err)
		}
	}
	h := &handler{files: map[string]file{}, policy: policy(cfg), next: next}
	err = fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		t, ok := fileTypes[path.Ext(name)]
		if !ok {
			return fmt.Errorf("%s has no known content type", name)
		}
		f := file{fileType: t, cacheControl: "no-cache", load: sync.OnceValues(func() (content, error) { return load(cfg.Site, files, name, t) })}
		if strings.HasPrefix(name, "assets/") { // the build puts a hash of the content in these names
			f.cacheControl = "public, max-age=31536000, immutable"
		}
		if name == "rookery-chat.js" { // it works with any release, and a page needs it to log out during an outage
			f.cacheControl = "max-age=0, stale-while-revalidate=2592000"
		}
		h.files["/"+name] = f
		if name == "index.html" {
			h.files["/"] = f
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("webapp: %w", err)
	}
	return h, nil
}

// policy returns the Content-Security-Policy. 'self' covers the origin's WebSocket too.
// The encryption's worker compiles WebAssembly, which 'wasm-unsafe-eval' allows without allowing eval.
func policy(cfg Config) string {
	media := "'self' blob:" + source(cfg.MediaURL)
	connect := media
	if cfg.Site.Login != nil {
		connect += source(cfg.Site.Login.Issuer)
	}
	return "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; worker-src 'self'; manifest-src 'self'; " +
		"connect-src " + connect + "; img-src " + media + "; media-src " + media + "; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
}

// source returns a space and the origin of a URL, or nothing if a policy cannot name that.
func source(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" && !strings.ContainsAny(u.Host, ";,'*") {
		return " " + u.Scheme + "://" + u.Host
	}
	return ""
}

func load(site Site, files fs.FS, name string, t fileType) (content, error) {
	plain, err := site.read(files, name)
	if err != nil {
		return content{}, err
	}
	sum := sha256.Sum256(plain)
	// The tag is weak because both encodings share it.
	c := content{plain: plain, etag: `W/"` + hex.EncodeToString(sum[:12]) + `"`}
	if !t.compress {
		return c, nil
	}
	var buf bytes.Buffer
	zw, _ := gzip.NewWriterLevel(&buf, gzip.BestCompression) // fails only for an unknown level
	if _, err := zw.Write(plain); err != nil {
		return content{}, err
	}
	if err := zw.Close(); err != nil {
		return content{}, err
	}
	c.gzipped = buf.Bytes()
	return c, nil
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, hasWorker := h.files["/sw.js"]; hasWorker && r.Method == http.MethodPost && r.URL.EscapedPath() == "/share" {
		refuseShare(w)
		return
	}
	f, ok := h.files[r.URL.EscapedPath()]
	if !ok || r.Method != http.MethodGet && r.Method != http.MethodHead {
		h.next.ServeHTTP(w, r)
		return
	}
	c, err := f.load()
	if err != nil {
		http.Error(w, "cannot read the web app's file", http.StatusInternalServerError)
		return
	}
	header := w.Header()
	// A 304 has these too, so that a changed policy replaces the cached one.
	header.Set("Content-Security-Policy", h.policy)
	header.Set("Cross-Origin-Opener-Policy", "same-origin")
	header.Set("Referrer-Policy", "no-referrer")
	header.Set("X-Content-Type-Options", "nosniff")
	header.Set("Cache-Control", f.cacheControl)
	header.Set("ETag", c.etag)
	header.Add("Vary", "Accept-Encoding")
	// Otherwise a file that was cached before cors-origin was set would fail in <rookery-chat> for a year.
	header.Add("Vary", "Origin")
	if hasTag(r.Header, c.etag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	body := c.plain
	if c.gzipped != nil && acceptsGzip(r.Header) {
		body = c.gzipped
		header.Set("Content-Encoding", "gzip")
	}
	header.Set("Content-Type", f.contentType)
	header.Set("Content-Length", strconv.Itoa(len(body)))
	if r.Method == http.MethodGet {
		_, _ = w.Write(body) // a client that has gone needs no answer
	}
}

// refuseShare answers a share that the service worker should have taken. It opens the app, which
// installs the worker and asks the user to share again. It is no redirect, because the body stays
// unread, and a browser whose upload is cut off accepts only an error.
func refuseShare(w http.ResponseWriter) {
	w.Header().Set("Refresh", "0; url=./#/share/lost")
	http.Error(w, "Nothing has arrived. Open the app, and share it again.", http.StatusConflict)
}

// hasTag reports whether If-None-Match names the tag, by weak comparison.
func hasTag(h http.Header, etag string) bool {
	for tag := range strings.SplitSeq(strings.Join(h.Values("If-None-Match"), ","), ",") {
		if tag = strings.TrimSpace(tag); tag == "*" || tag == etag || "W/"+tag == etag {
			return true
		}
	}
	return false
}

func acceptsGzip(h http.Header) bool {
	for part := range strings.SplitSeq(strings.ToLower(strings.Join(h.Values("Accept-Encoding"), ",")), ",") {
		if name, weight, _ := strings.Cut(strings.ReplaceAll(part, " ", ""), ";q="); name == "gzip" {
			q, err := strconv.ParseFloat(weight, 64)
			return err != nil || q > 0
		}
	}
	return false
}
