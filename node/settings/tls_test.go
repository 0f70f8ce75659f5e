package settings

import (
	"strings"
	"testing"
)

// A domain must match what clients send, and one that no order could succeed for is refused at start.
func TestCertificateDomain(t *testing.T) {
	for in, want := range map[string]string{
		"Chat.Example.org.": "chat.example.org", "bücher.example": "xn--bcher-kva.example",
		"": "", "localhost": "", "192.0.2.1": "", "*.example.org": "", "example.org:443": "", "https://example.org": "",
		"a..org": "", "../a.org": "", "a.org+token": "", strings.Repeat("a", 64) + ".org": "",
	} {
		if got, err := certificateDomain(in); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: %q, %v; want %q", in, got, err, want)
		}
	}
}
