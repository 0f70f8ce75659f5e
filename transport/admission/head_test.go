package admission

import "testing"

func TestHeadIsCompleteWithItsLastByte(t *testing.T) {
	for _, received := range []string{
		"GET / HTTP/1.1\r\nHost: a\r\n\r\n", "GET / HTTP/1.1\nHost: a\n\n", "GET / HTTP/1.0\r\n\r\n",
		"SSH-2.0-OpenSSH\r\n", "\r\n", "\x16\x03\x01\x00\x04\n\n\n\n",
	} {
		for n := range len(received) {
			if headComplete([]byte(received[:n])) {
				t.Errorf("%q counts as complete too early", received[:n])
			}
		}
		if !headComplete([]byte(received)) || !headComplete([]byte(received+"more")) {
			t.Errorf("%q does not count as complete", received)
		}
	}
}
