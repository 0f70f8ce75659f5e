package target

import (
	"context"
	"net/http"
	"time"
)

// Reader times GET requests of any devices on one connection. One goroutine uses it.
type Reader struct{ client *Admin }

// NewReader returns a Reader, which the caller closes.
func (n *Node) NewReader() Reader { return Reader{n.as("")} }

// Get returns the body of a response to the user's first device, and the microseconds that it took.
func (r Reader) Get(ctx context.Context, u User, path string) (body []byte, micros float64, err error) {
	r.client.token = u.Devices[0].Token
	began := time.Now()
	err = r.client.do(ctx, http.MethodGet, path, nil, &body)
	return body, time.Since(began).Seconds() * 1e6, err
}

// Close closes the connection.
func (r Reader) Close() { r.client.http.CloseIdleConnections() }
