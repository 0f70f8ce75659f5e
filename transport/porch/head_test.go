package porch

import "testing"

func TestAnswerableWithItsLastByte(t *testing.T) {
	for _, said := range []string{
		"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "GET / HTTP/1.1\nHost: a\n\n", "GET / HTTP/1.0\r\n\r\n",
		"SSH-2.0-OpenSSH\r\n", "\r\n", "\x16\x03\x01\x00\x04\n\n\n\n",
	} {
		for n := range len(said) {
			if answerable([]byte(said[:n])) {
				t.Errorf("%q is already", said[:n])
			}
		}
		if !answerable([]byte(said)) || !answerable([]byte(said+"more")) {
			t.Errorf("%q is not", said)
		}
	}
}
