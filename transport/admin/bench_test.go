package admin

import (
	"strings"
	"testing"
	"time"
)

// A bench token is valid for one user and device, at the node that issued it.
func TestBenchTokens(t *testing.T) {
	p := NewBenchTokens(time.Hour)
	other := NewBenchTokens(time.Hour)
	token, expires, err := p.Issue("+49.30:1", 7)
	if err == nil { // a colon is in no user id
		if _, ok := p.Verify(token); ok {
			t.Error("a token without a user is accepted")
		}
	}
	token, _, _ = p.Issue("bob.b@example", 7)
	who, ok := p.Verify(token)
	if !ok || who.User != "bob.b@example" || who.Device != 7 || time.Until(who.Expires) > time.Hour || time.Until(expires) < 59*time.Minute {
		t.Errorf("%q: %+v, %v, until %v", token, who, ok, expires)
	}
	for name, bad := range map[string]string{
		"of another node":  func() string { s, _, _ := other.Issue("bob.b@example", 7); return s }(),
		"another device":   strings.Replace(token, ":7:", ":8:", 1),
		"another user":     token + "x",
		"no device":        strings.Replace(token, ":7:", "::", 1),
		"nothing behind":   benchTokenPrefix,
		"a token's looks":  "eyJhbGciOiJFZERTQSJ9.e30.",
		"another spelling": strings.Replace(token, ":7:", ":07:", 1),
	} {
		if _, ok := p.Verify(bad); ok {
			t.Errorf("%s: %q is accepted", name, bad)
		}
	}
}
