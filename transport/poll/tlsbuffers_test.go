package poll

import (
	"crypto/tls"
	"io"
	"net"
	"reflect"
	"testing"

	"github.com/rookery-im/rookery/internal/selfsigned"
)

// A release keeps unread data, and leaves no buffer once all is read.
func TestTLSBuffersAreReleased(t *testing.T) {
	cert, err := selfsigned.Certificate("test")
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	defer near.Close()
	const text = "hello"
	go func() {
		defer far.Close()
		_, _ = tls.Client(far, &tls.Config{InsecureSkipVerify: true}).Write([]byte(text))
	}()
	c := tls.Server(near, &tls.Config{Certificates: []tls.Certificate{cert}, SessionTicketsDisabled: true})
	got := make([]byte, len(text))
	for i := range got {
		if _, err := io.ReadFull(c, got[i:i+1]); err != nil {
			t.Fatal(err)
		}
		releaseBuffers(c)
	}
	if string(got) != text {
		t.Errorf("read %q", got)
	}
	for _, name := range []string{"rawInput", "hand", "input"} {
		if f := reflect.ValueOf(c).Elem().FieldByName(name); !f.IsValid() || !f.IsZero() {
			t.Errorf("tls.Conn.%s was not released; has crypto/tls changed?", name)
		}
	}
}
