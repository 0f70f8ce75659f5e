package media

import (
	"cmp"
	"io"
)

// blockReader is content that lends its own buffer. The bytes are valid until the next call.
type blockReader interface {
	Next(limit int64) ([]byte, error)
}

// ReadFrom writes checked blocks straight to the client, which saves a copy and half of the
// writes. http.ServeContent calls it with the content under a limit, except for several ranges.
func (w *fileResponse) ReadFrom(r io.Reader) (int64, error) {
	if limited, ok := r.(*io.LimitedReader); ok {
		if content, ok := limited.R.(*closableContent); ok {
			return content.writeBlocks(w, limited.N)
		}
	}
	return io.Copy(struct{ io.Writer }{w}, r)
}

// writeBlocks writes the next size bytes. It runs in the handler's goroutine, and so needs no lock.
func (c *closableContent) writeBlocks(w io.Writer, size int64) (written int64, err error) {
	blocks, ok := c.content.(blockReader)
	if !ok {
		return io.CopyN(struct{ io.Writer }{w}, c, size)
	}
	for written < size && err == nil {
		block, readErr := blocks.Next(size - written)
		if readErr != nil {
			c.err = cmp.Or(c.err, readErr)
			return written, readErr
		}
		var n int
		n, err = w.Write(block)
		written += int64(n)
	}
	return written, err
}
