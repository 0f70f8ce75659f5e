//go:build linux

package media

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The documented nginx cache stores the responses to signed links, and no others. It serves no file that was deleted.
func TestMediaBehindCache(t *testing.T) {
	t.Parallel()
	// The node sends the photo once for its link, and twice for a token.
	t.Run("as documented", func(t *testing.T) { testMediaCache(t, "REVALIDATED", 3) })
	t.Run("as release 0.8 documented it", func(t *testing.T) { testMediaCache(t, "EXPIRED", 5, "proxy_cache_revalidate on;") })
}

// testMediaCache expects nginx to report the outcome repeated for a link that it has stored, and the
// node to send a photo so many times.
func testMediaCache(t *testing.T, repeated string, downloads float64, without ...string) {
	address := harness.FreeAddress(t)
	public := "https://" + address
	s := harness.StartServer(t, "--shards", "4", "--media-public-url", public)
	harness.StartNginx(t, s, "operators/files.md", address, without...)
	tokens := s.People(1, "alice", "bob")
	alice, bob := s.MediaClient(tokens["alice/1"]), s.MediaClient(tokens["bob/1"])
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	t.Cleanup(transport.CloseIdleConnections)
	cache := harness.MediaClient{T: t, REST: &harness.REST{Base: public, HTTP: &http.Client{Transport: transport, Timeout: harness.WaitTimeout}}}
	expect := func(status int, outcome, path string, want []byte, headers ...string) {
		t.Helper()
		header, got := cache.Exchange(status, "GET", path, "", headers...)
		if header.Get("X-Cache") != outcome || want != nil && !bytes.Equal(got, want) {
			t.Errorf("%s gives %d bytes with %v, want a %s", path, len(got), header, outcome)
		}
	}
	harness.Eventually(t, "nginx answers", func() error {
		response, err := cache.Request(t.Context(), "GET", "/", "")
		if err == nil {
			response.Body.Close()
		}
		return err
	})

	photo := harness.RandomFile(1, 300_000)
	path := "/v1/media/" + alice.Upload("type=image", "image/jpeg", photo).ID
	var link, other struct{ URL string }
	alice.Decode(201, "POST", path+"/links", "", &link)
	if bob.Decode(201, "POST", path+"/links", "", &other); other != link {
		alice.Decode(201, "POST", path+"/links", "", &link) // the period has just ended
	}
	signed, ok := strings.CutPrefix(link.URL, public)
	if !ok || other != link {
		t.Fatalf("the links are %s and %s", link.URL, other.URL)
	}

	// A wrong signature neither spoils the cache for the right one, nor is served from it.
	forged := strings.Replace(signed, "signature=", "signature=x", 1)
	expect(403, "MISS", forged, nil)
	expect(200, "MISS", signed, photo)
	expect(200, repeated, signed, photo)
	expect(206, repeated, signed, photo[70_000:200_001], "Range: bytes=70000-200000")
	expect(403, "MISS", forged, nil)
	for range 2 {
		expect(200, "MISS", path, photo, "Authorization: Bearer "+bob.Token)
		expect(401, "MISS", path, nil)
	}
	cache.Exchange(403, "DELETE", path, "", "Authorization: Bearer "+alice.Token)

	alice.Expect(alice.Upload("", "text/plain", []byte("other")).ID, []byte("other"))
	harness.Eventually(t, "the metric shows the photo's share", func() error {
		return s.Metric(`rookery_media_download_share{top="1"}`, downloads/(downloads+1))
	})

	// A browser may still keep the file until the link expires.
	header, _ := cache.Exchange(200, "GET", signed, "")
	var seconds int
	if _, err := fmt.Sscanf(strings.Join(header.Values("Cache-Control"), ";"), "public, max-age=%d, s-maxage=0, immutable", &seconds); err != nil || seconds < 3000 {
		t.Errorf("a link's response has %v", header)
	}

	alice.Exchange(204, "DELETE", path, "")
	expect(404, "EXPIRED", signed, nil)
	expect(404, "EXPIRED", signed, nil, "Range: bytes=0-99")
}
