package media

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// maxRanges is how many ranges one request may ask for. With more it gets the whole file, because
// each range may cost a block and a call to another node.
const maxRanges = 16

// imageTypes are the images that a browser shows without running anything. SVG is not among them.
var imageTypes = []string{"image/jpeg", "image/png", "image/gif", "image/webp", "image/avif", "image/heic", "image/heif", "image/bmp"}

// download: GET and HEAD /v1/media/{id}, with a token or as a signed link.
func (a *API) download(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	if !isLink(c.R) {
		return ofMedia(1, a.downloadPrivately)(c)
	}
	id, f := pathMedia(c)
	if f != nil {
		return rest.Reply{}, f
	}
	left, f := a.checkLink(c, id)
	if f != nil {
		return rest.Reply{}, f
	}
	return a.serveFile(c, id, linkCaching(left))
}

// linkCaching lets a browser keep a file until its link expires. A shared cache may store the file
// too, but must revalidate it for each request, so that a deletion ends the link at once.
//
// nginx does not store a response with s-maxage=0, unless X-Accel-Expires gives it an expiry, here
// one in 1970. Before version 1.23, that header must come first. net/http sorts headers by name, so
// Cache-Control is in lower case, and nil replaces the value that every response starts with.
func linkCaching(left time.Duration) http.Header {
	return http.Header{
		"X-Accel-Expires": {"@1"},
		"Cache-Control":   nil,
		"cache-control":   {fmt.Sprintf("public, max-age=%d, s-maxage=0, immutable", int(left.Seconds()))},
	}
}

func (a *API) downloadPrivately(m *mediaCall) (rest.Reply, *nodepb.Fault) {
	// A phone's HTTP cache may obey only the response's header.
	if strings.Contains(m.R.Header.Get("Cache-Control"), "no-store") {
		return a.serveFile(m.Call, m.id, http.Header{"Cache-Control": {"private, no-store"}})
	}
	return a.serveFile(m.Call, m.id, http.Header{"Cache-Control": {"private, max-age=31536000, immutable"}})
}

func (a *API) serveFile(c *rest.Call, id string, caching http.Header) (rest.Reply, *nodepb.Fault) {
	view, f := a.cfg.Service.Get(c.Context(), id)
	if f != nil {
		return rest.Reply{}, f
	}
	end, f := a.transfers.beginDownload(c)
	if f != nil {
		return rest.Reply{}, f
	}
	defer end()
	content := a.cfg.Service.Open(c.R.Context(), view.GetFile())
	defer content.Close()

	out := &fileResponse{to: c.W, header: caching, control: http.NewResponseController(c.W)}
	defer out.control.SetWriteDeadline(time.Time{}) //nolint:errcheck // the connection is closed
	describeFile(out.header, view)
	if strings.Count(c.R.Header.Get("Range"), ",") >= maxRanges {
		c.R.Header.Del("Range")
	}
	source := &closableContent{content: content}
	http.ServeContent(out, c.R, "", time.Time{}, source)
	err := source.stop()
	a.metrics.downloaded.Add(float64(out.written))
	if out.written > 0 {
		a.metrics.popularity.count(view.GetId())
	}
	if err != nil && c.R.Context().Err() == nil {
		c.Log.Warn("cannot read a media file", "file", view.GetFile().GetName(), "err", err)
	}
	switch {
	case a.cfg.Service.Lost(err) && !out.begun:
		return rest.Reply{}, fault.New(fault.Unavailable, fault.ReasonFileLost, "the server has no intact copy of the file")
	case err != nil && !out.begun:
		return rest.Reply{}, fault.New(fault.Unavailable, "", "no intact copy of the file can be reached; try again")
	case out.status == http.StatusRequestedRangeNotSatisfiable:
		c.W.Header().Set("Content-Range", fmt.Sprintf("bytes */%d", view.GetFile().GetSize()))
		rest.WriteProblem(c.W, rest.Invalid("Range", fmt.Sprintf("must lie within the file's %d bytes", view.GetFile().GetSize())), out.status)
	case out.status == http.StatusPreconditionFailed:
		rest.WriteProblem(c.W, fault.New(fault.FailedPrecondition, "", "If-Match: does not match the file"), out.status)
	default:
		out.begin() // after an error the body is short, and net/http closes the connection
	}
	return rest.Reply{}, nil
}

// describeFile sets the headers of a download. Whatever the uploader claimed, the file cannot run
// as a page or a script of this origin.
func describeFile(h http.Header, view *nodepb.MediaView) {
	kind, disposition := servedType(view.GetRow().GetContentType()), "inline"
	playable := (strings.HasPrefix(kind, "video/") || strings.HasPrefix(kind, "audio/")) && !strings.Contains(kind, "+")
	if !playable && !slices.Contains(imageTypes, kind) {
		disposition = "attachment"
		if kind != "application/pdf" && kind != "application/zip" {
			kind = octetStream
		}
	}
	if name := view.GetRow().GetName(); name != "" {
		disposition = mime.FormatMediaType(disposition, map[string]string{"filename": strings.Map(safeInFileName, name)})
	}
	h.Set("Content-Type", kind)
	h.Set("Content-Disposition", disposition)
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	h.Set("Etag", `"`+hex.EncodeToString(view.GetFile().GetSha256())+`"`)
}

// safeInFileName replaces what would make a saved name a path, or disguise its extension.
func safeInFileName(r rune) rune {
	if r == '/' || r == '\\' || unicode.Is(unicode.Bidi_Control, r) {
		return '_'
	}
	return r
}

// fileResponse holds back the headers until the first checked bytes are there, so that a file
// that cannot be read gets a problem document. It gives up on a client that stalls.
type fileResponse struct {
	to      http.ResponseWriter
	control *http.ResponseController
	header  http.Header
	status  int
	begun   bool
	written int64
}

func (w *fileResponse) Header() http.Header    { return w.header }
func (w *fileResponse) WriteHeader(status int) { w.status = status }

func (w *fileResponse) begin() {
	if !w.begun {
		w.begun = true
		maps.Copy(w.to.Header(), w.header)
		w.to.WriteHeader(w.status)
	}
}

func (w *fileResponse) Write(p []byte) (int, error) {
	if w.status >= http.StatusBadRequest {
		return len(p), nil // serveFile writes a problem document instead
	}
	w.begin()
	_ = w.control.SetWriteDeadline(time.Now().Add(limits.MediaStall)) // if the connection is closed, the write fails
	n, err := w.to.Write(p)
	w.written += int64(n)
	return n, err
}

// closableContent keeps the first read error. For several ranges ServeContent reads in a
// goroutine that may outlive it, so stop must end the reading before the content is closed.
type closableContent struct {
	mu      sync.Mutex
	content io.ReadSeeker // nil after stop
	err     error
}

func (c *closableContent) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.content == nil {
		return 0, fs.ErrClosed
	}
	n, err := c.content.Read(p)
	if !errors.Is(err, io.EOF) {
		c.err = cmp.Or(c.err, err)
	}
	return n, err
}

func (c *closableContent) Seek(offset int64, whence int) (int64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.content == nil {
		return 0, fs.ErrClosed
	}
	return c.content.Seek(offset, whence)
}

func (c *closableContent) stop() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.content = nil
	return c.err
}
