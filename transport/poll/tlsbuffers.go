package poll

import (
	"bytes"
	"crypto/tls"
	"reflect"
	"unsafe"
)

// crypto/tls keeps its input buffers for the life of a connection, at the largest size that they
// ever had: 3.5 kB after a post-quantum handshake, and up to 40 kB later. It has no method to
// release them, so this file reaches the unexported fields.
//
// That cannot change what a connection does, because only empty buffers are replaced, by empty
// ones. A field that a later Go renames or retypes is left alone, and TestTLSBuffersAreReleased fails.
var tlsBuffers = []func(*tls.Conn){
	releaser[bytes.Buffer]("rawInput"), releaser[bytes.Buffer]("hand"),
	releaser[bytes.Reader]("input"), // points into rawInput
}

// releaseBuffers must not run during any other use of c.
func releaseBuffers(c *tls.Conn) {
	for _, release := range tlsBuffers {
		release(c)
	}
}

type buffer[T any] interface {
	*T
	Len() int
}

func releaser[T any, P buffer[T]](name string) func(*tls.Conn) {
	field, ok := reflect.TypeFor[tls.Conn]().FieldByName(name)
	if !ok || len(field.Index) != 1 || field.Type != reflect.TypeFor[T]() {
		return func(*tls.Conn) {}
	}
	return func(c *tls.Conn) {
		if b := P(unsafe.Add(unsafe.Pointer(c), field.Offset)); b.Len() == 0 {
			var empty T
			*b = empty
		}
	}
}
