//go:build linux

package harness

import (
	"context"
	"errors"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/openapitest"
)

// loadSpec parses the document once for all tests, because that takes more CPU than starting a node.
var loadSpec = sync.OnceValues(func() (*openapitest.Spec, error) {
	return openapitest.Load(context.Background(), Path("docs/openapi.yaml"))
})

// NewWitness returns a Witness that fails the test for every request or response that does not conform to docs/openapi.yaml.
func NewWitness(t *testing.T) *openapitest.Witness {
	t.Helper()
	spec, err := loadSpec()
	if err != nil {
		t.Fatal(err)
	}
	return openapitest.NewWitness(spec, func(x *openapitest.Exchange, faults []error) {
		t.Errorf("not as docs/openapi.yaml has it: %v\n%s", errors.Join(faults...), x)
	})
}

// witnessed is the URL of a proxy before the server, so that whatever is said
// in REST, by whichever client, is held to docs/openapi.yaml. WebSockets pass.
func witnessed(t *testing.T, address string) string {
	t.Helper()
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(&url.URL{Scheme: "http", Host: address})
			r.Out.Host = r.In.Host
		},
		// A connection kept open would be one more for the server to end.
		Transport: NewWitness(t).Through(&http.Transport{DisableKeepAlives: true}),
		// Where the server is down, so is this: a client sees its connection break.
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
		ErrorLog:     log.New(t.Output(), "proxy: ", 0),
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	return front.URL
}
