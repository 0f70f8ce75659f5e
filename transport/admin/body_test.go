package admin

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
)

// The header alone says whether a body is compressed. Some clients set the header on calls without a body too.
func TestContentEncoding(t *testing.T) {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	if _, err := w.Write([]byte("{}")); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ body, encoding, want, refusal string }{
		{body: zipped.String(), encoding: "gzip", want: "{}"},
		{body: "{}", want: "{}"},
		{encoding: "gzip"},
		{body: zipped.String(), refusal: "Content-Encoding"},
	} {
		r := httptest.NewRequestWithContext(t.Context(), "POST", "/", strings.NewReader(c.body))
		r.Header.Set("Content-Encoding", c.encoding)
		got, err := readText(r, smallBody)
		if string(got) != c.want || (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%q as %q: %q, %v", c.body, c.encoding, got, err)
		}
	}
}
