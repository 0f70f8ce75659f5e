package webapp

import (
	"bytes"
	"image"
	"image/png"
	"strings"
	"testing"
)

func drawIcon(t *testing.T, width, height int) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := png.Encode(&b, image.NewGray(image.Rect(0, 0, width, height))); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// The operator's name and icon replace ours in the built files, and the name stays text.
func TestSite(t *testing.T) {
	picture := drawIcon(t, 200, 200)
	icon, err := ParseIcon(picture)
	if err != nil {
		t.Fatal(err)
	}
	h := newHandler(t, Config{Site: Site{Name: `"R<D"`, Icon: icon, Login: &Login{Issuer: "https://login.example.org/realm"}}})
	for path, wanted := range map[string][]string{
		"/":                     {"<title>&#34;R&lt;D&#34;</title>", `rel="icon" href="icon-192.png"`, `content="{&#34;name`},
		"/manifest.webmanifest": {`"short_name":"\"R\u003cD\""`, `"200x200"`},
		"/sw.js":                {`self.site={"name":"\"R\u003cD\"","icon":{"hash"`},
		"/icon-maskable.png":    {string(picture)},
	} {
		for _, want := range wanted {
			if !strings.Contains(do(h, "GET", path).Body.String(), want) {
				t.Errorf("%s lacks %q", path, want)
			}
		}
	}
	if got := do(h, "GET", "/").Header().Get("Content-Security-Policy"); !strings.Contains(got, "connect-src 'self' blob: https://login.example.org;") || strings.Count(got, "example") != 1 {
		t.Errorf("the policy is %s", got)
	}
	for i, bad := range [][]byte{[]byte("<svg/>"), drawIcon(t, 200, 300), drawIcon(t, 64, 64), picture[:len(picture)/2]} {
		if _, err := ParseIcon(bad); err == nil {
			t.Errorf("icon %d is accepted", i)
		}
	}
}
