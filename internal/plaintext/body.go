package plaintext

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"strings"
)

// Errors of Body, besides those of Decode.
var (
	ErrLong       = errors.New("is too long once decompressed")
	ErrCompressed = errors.New("is compressed, but damaged or cut short")
	ErrUnlabelled = errors.New("is gzip, but the request has no Content-Encoding")
	ErrEncoding   = errors.New("has a Content-Encoding that is not supported; use gzip or none")
)

// Body decompresses the body of a JSON request to at most most bytes, and decodes it. A plain
// body is read whatever its Content-Encoding, because clients mislabel those, as "UTF-8" for example.
func Body(data []byte, contentEncoding string, most int) ([]byte, error) {
	var r io.Reader
	var err error
	switch encoding := strings.ToLower(contentEncoding); {
	case bytes.HasPrefix(data, []byte("\x1f\x8b")):
		if encoding == "" { // the caller has treated it as a short body
			return nil, ErrUnlabelled
		}
		r, err = gzip.NewReader(bytes.NewReader(data))
	case bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")):
		return Decode(data)
	case encoding == "deflate":
		r, err = zlib.NewReader(bytes.NewReader(data))
	case encoding == "br", encoding == "zstd", encoding == "compress":
		return nil, ErrEncoding
	default:
		return Decode(data)
	}
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(r, int64(most)+1))
	}
	switch {
	case err != nil:
		return nil, ErrCompressed
	case len(data) > most:
		return nil, ErrLong
	}
	return Decode(data)
}
