package poll

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"reflect"
	"unsafe"
)

// crypto/tls keeps its input buffers for the life of a connection, at the largest size that they
// ever had: 3.5 kB after a post-quantum handshake, and up to 40 kB later. It has no method to
// release them, so this file reaches the unexported fields.
//
// That cannot change what a connection does, because only empty buffers are replaced: by empty ones, or by
// the record that crypto/tls would read next. A field of a type that a later Go introduces is left alone,
// and TestTLSBuffersAreReleased fails.
var connBuffers = buffersOf[tls.Conn]()

// bufferFields are the offsets of the buffers in a struct C.
type bufferFields[C any] struct {
	embedded []uintptr // of type bytes.Buffer, up to Go 1.27
	pooled   []uintptr // of type *bytes.Buffer, from Go 1.28
	readers  []uintptr // of type bytes.Reader, which points into a buffer

	// rawInput holds the records. A pooled one does not count, because the pool would keep what was lent to it.
	rawInput    uintptr
	hasRawInput bool
}

func buffersOf[C any]() (f bufferFields[C]) {
	for field := range reflect.TypeFor[C]().Fields() {
		switch field.Type {
		case reflect.TypeFor[bytes.Buffer]():
			f.embedded = append(f.embedded, field.Offset)
			if field.Name == "rawInput" {
				f.rawInput, f.hasRawInput = field.Offset, true
			}
		case reflect.TypeFor[*bytes.Buffer]():
			f.pooled = append(f.pooled, field.Offset)
		case reflect.TypeFor[bytes.Reader]():
			f.readers = append(f.readers, field.Offset)
		}
	}
	return f
}

func fieldAt[T, C any](c *C, offset uintptr) *T { return (*T)(unsafe.Add(unsafe.Pointer(c), offset)) }

// release must not run during any other use of c.
func (f *bufferFields[C]) release(c *C) {
	for _, offset := range f.embedded {
		releaseIfEmpty(fieldAt[bytes.Buffer](c, offset))
	}
	for _, offset := range f.pooled {
		releaseIfEmpty(*fieldAt[*bytes.Buffer](c, offset)) // the pointer stays, because crypto/tls may rely on it
	}
	for _, offset := range f.readers {
		if r := fieldAt[bytes.Reader](c, offset); r.Len() == 0 {
			*r = bytes.Reader{}
		}
	}
}

func releaseIfEmpty(b *bytes.Buffer) {
	if b != nil && b.Len() == 0 {
		*b = bytes.Buffer{}
	}
}

// borrower returns the buffer to which a record may be lent, or nil.
func (f *bufferFields[C]) borrower(c *C) *bytes.Buffer {
	if !f.hasRawInput {
		return nil
	}
	return fieldAt[bytes.Buffer](c, f.rawInput)
}

func releaseBuffers(c *tls.Conn) { connBuffers.release(c) }

// lendRecord makes the input the connection's own buffer, if it is exactly one record, as a heartbeat is.
// crypto/tls then decrypts it in place and allocates nothing. releaseBuffers ends the loan.
func (t *TLS) lendRecord(from *memoryConn) {
	raw, size := connBuffers.borrower(t.conn), len(from.in)
	betweenRecords := raw != nil && raw.Len() == 0 && t.socket.headerLen == 0
	isOneRecord := size > recordHeader && size == recordHeader+int(binary.BigEndian.Uint16(from.in[3:]))
	if !betweenRecords || !isOneRecord {
		return
	}
	*raw, from.in = *bytes.NewBuffer(from.in[:size:size]), nil
	t.socket.records++
	t.socket.bytes += size
}
