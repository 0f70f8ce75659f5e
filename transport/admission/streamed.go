package admission

import (
	"errors"
	"io"
	"net/http"
)

// Streamed is the body limit of a request whose handler reads the body itself. That handler
// must authenticate the client first, and bound the body's size and time.
const Streamed = -1

// serveStreamed calls next without reading the body, and ends the connection unless next has
// read all of it.
func (g *Gate) serveStreamed(w http.ResponseWriter, r *http.Request, next http.Handler) {
	body := &streamedBody{ReadCloser: r.Body, header: w.Header()}
	w.Header().Set("Connection", "close")
	r.Body = body
	next.ServeHTTP(w, r)
	if r.Body = body.ReadCloser; !body.complete {
		g.answerUnread(w, r, r.Body, func() {})
	}
}

// streamedBody lets the connection stay open once it has been read to its end.
type streamedBody struct {
	io.ReadCloser
	header   http.Header
	complete bool
}

func (b *streamedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if errors.Is(err, io.EOF) && !b.complete {
		b.complete = true
		b.header.Del("Connection")
	}
	return n, err
}
