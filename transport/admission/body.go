package admission

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"runtime"
	"time"
)

const (
	// bodyChunk is how much of a body is read before it is charged.
	bodyChunk = 4 << 10
	// discardTime is how long a client may go on sending a body that is too long.
	discardTime = 500 * time.Millisecond
)

// handler reads the whole body while the connection is still pending, and only
// then calls next. So a handler never waits for a client, and a slow client
// cannot hold a handler's resources.
func (p *pendingHTTP) handler(next http.Handler, bodyMax func(*http.Request) int) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := connOf(r)
		if c == nil { // the handler was called directly, without a connection
			c = &httpConn{}
		}
		if body := r.Body; body != nil && body != http.NoBody {
			b := p.readBody(c, body, bodyMax(r))
			if r.Body = b; !errors.Is(b.err, io.EOF) {
				// net/http discards the rest outside our limits, so it gets a deadline. It
				// needs its own body back, or it resets the connection before the client
				// has read the response.
				defer func() { r.Body = body }()
				w.Header().Set("Connection", "close")
				_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(discardTime)) // fails if the connection is closed
			}
		}
		if c.conn != nil && !p.serve(c) {
			return // evicted
		}
		defer p.releaseBody(c)
		next.ServeHTTP(w, r)
	})
}

// readBody reads up to limit+1 bytes, so that the handler can still tell that a
// body is too long. It does so even if Content-Length is above the limit: an
// immediate answer would free a client that only wants to hold the connection
// from being pending.
func (p *pendingHTTP) readBody(c *httpConn, body io.ReadCloser, limit int) *bufferedBody {
	var got []byte
	var err error
	for len(got) <= limit && err == nil {
		if cap(got)-len(got) < bodyChunk {
			bigger := make([]byte, len(got), max(2*cap(got), bodyChunk))
			p.wait(c.conn, cap(bigger)-cap(got))
			copy(bigger, got)
			got = bigger
			runtime.Gosched() // touching new pages is slow, and the event loop may need this CPU
		}
		var n int
		n, err = body.Read(got[len(got):min(cap(got), limit+1)])
		got = got[:len(got)+n]
	}
	if errors.Is(err, io.EOF) {
		err = io.EOF
	}
	return &bufferedBody{body, limit, got, bytes.NewReader(got), err}
}

// bufferedBody is a request body whose beginning, or all of it, is in memory.
type bufferedBody struct {
	io.ReadCloser
	limit  int
	got    []byte
	unread *bytes.Reader // of got
	err    error         // follows got; nil if there is more to read
}

func (b *bufferedBody) Read(p []byte) (int, error) {
	switch {
	case b.unread.Len() > 0:
		return b.unread.Read(p)
	case b.err != nil:
		return 0, b.err
	}
	return b.ReadCloser.Read(p)
}

// Whole returns the body without a copy. It returns nil if the body is too long,
// incomplete or partly read.
func (b *bufferedBody) Whole() []byte {
	if !errors.Is(b.err, io.EOF) || len(b.got) > b.limit || b.unread.Len() < len(b.got) {
		return nil
	}
	b.unread.Reset(nil)
	return b.got
}
