//go:build linux

package harness

import (
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
)

// TusVersion is the header that every tus request needs.
const (
	TusVersion = "Tus-Resumable: 1.0.0"
	TusBody    = "Content-Type: application/offset+octet-stream"
)

// TusMetadata returns an Upload-Metadata header for pairs of names and values.
func TusMetadata(pairs ...string) string {
	var list []string
	for i := 0; i < len(pairs); i += 2 {
		list = append(list, pairs[i]+" "+base64.StdEncoding.EncodeToString([]byte(pairs[i+1])))
	}
	return "Upload-Metadata: " + strings.Join(list, ",")
}

// TusLength returns an Upload-Length header.
func TusLength(n int) string { return "Upload-Length: " + strconv.Itoa(n) }

// TusAt returns the headers of a PATCH.
func TusAt(offset int) []string {
	return []string{TusVersion, TusBody, "Upload-Offset: " + strconv.Itoa(offset)}
}

// CreateUpload returns the path of a new resumable upload.
func (c MediaClient) CreateUpload(length int, headers ...string) string {
	c.T.Helper()
	header, _ := c.Exchange(201, "POST", "/v1/uploads", "", append(headers, TusVersion, TusLength(length))...)
	return header.Get("Location")
}

// AppendAt sends a part of a resumable upload at the offset, and returns the media id if the response has one.
func (c MediaClient) AppendAt(path string, offset int, part []byte) string {
	c.T.Helper()
	header, _ := c.Exchange(204, "PATCH", path, string(part), TusAt(offset)...)
	if got := header.Get("Upload-Offset"); got != strconv.Itoa(offset+len(part)) {
		c.T.Fatalf("%d bytes at %d lead to offset %s", len(part), offset, got)
	}
	return header.Get("Rookery-Media-Id")
}

// ExpectOffset checks how many bytes of an upload the server has, and returns the response's headers.
func (c MediaClient) ExpectOffset(path string, want int) http.Header {
	c.T.Helper()
	header, _ := c.Exchange(200, "HEAD", path, "", TusVersion)
	if got := header.Get("Upload-Offset"); got != strconv.Itoa(want) {
		c.T.Fatalf("the upload is at %s, want %d", got, want)
	}
	return header
}
