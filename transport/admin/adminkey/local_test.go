package adminkey

import "testing"

// Another user may listen on any other address, and must not get the token.
func TestALocalTokenIsOnlyForItsAddress(t *testing.T) {
	for _, c := range []struct {
		bound, called string
		want          bool
	}{
		{"127.0.0.1:9090", "127.0.0.1:9090", true},
		{"[::1]:9090", "[::1]:9090", true},
		{"[::]:9090", "127.0.0.1:9090", true},
		{"[::]:9090", "0.0.0.0:9090", true},
		{"[::]:9090", ":9090", true},
		{"127.0.0.1:9090", "127.0.0.1:909", false},
		{"127.0.0.1:9090", "127.0.0.2:9090", false},
		{"127.0.0.1:9090", "localhost:9090", false}, // may be ::1
		{"[::]:9090", "node2.example.org:9090", false},
		{"127.0.0.1:9090", "./admin.sock", false},
	} {
		data, token := t.TempDir(), NewLocalToken(c.bound)
		if err := WriteLocalToken(data, token); err != nil {
			t.Fatal(err)
		}
		if got := LocalToken(data, c.called) == token; got != c.want {
			t.Errorf("a call to %s gets the token of %s: %v", c.called, c.bound, got)
		}
	}
}
