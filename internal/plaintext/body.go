package plaintext

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"strings"
)

// Errors of Body.
var (
	ErrLong       = errors.New("is too long once decompressed")
	ErrCompressed = errors.New("is damaged, cut short, or not compressed as its Content-Encoding says")
	ErrBinaryBody = errors.New("contains NUL bytes; send UTF-8, and declare any compression in Content-Encoding")
	ErrEncoding   = errors.New("has a Content-Encoding that is not supported; use gzip, deflate or none")
)

// Body decompresses the body of a request to at most most bytes, and decodes it. A Content-Encoding
// that names no compression is ignored, because some clients put the charset there.
func Body(data []byte, contentEncoding string, most int) ([]byte, error) {
	var err error
	switch strings.ToLower(contentEncoding) {
	case "gzip", "x-gzip":
		data, err = decompress(gzip.NewReader, data, most)
	case "deflate":
		data, err = decompress(zlib.NewReader, data, most)
	case "br", "zstd", "compress":
		err = ErrEncoding
	}
	if err != nil {
		return nil, err
	}
	if data, err = Decode(data); errors.Is(err, ErrBinary) {
		return nil, ErrBinaryBody
	}
	return data, err
}

func decompress[R io.Reader](newReader func(io.Reader) (R, error), data []byte, most int) ([]byte, error) {
	r, err := newReader(bytes.NewReader(data))
	if err == nil {
		data, err = io.ReadAll(io.LimitReader(r, int64(most)+1))
	}
	switch {
	case err != nil:
		return nil, ErrCompressed
	case len(data) > most:
		return nil, ErrLong
	}
	return data, nil
}
