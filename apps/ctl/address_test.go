package ctl

import (
	"strings"
	"testing"
)

func TestAdminAddress(t *testing.T) {
	for _, c := range []struct{ variable, args, want string }{
		{"", "status --wait 1d", "127.0.0.1:9090"},
		{`"127.0.0.1:9091"`, "status", "127.0.0.1:9091"},
		{"/run/a.sock", "status --admin http://[::1]:9092/", "[::1]:9092"},
		{"unix:/run/a.sock", "status", "/run/a.sock"},
		{"9090", "status", `the admin address "9090" is neither host:port nor a socket path containing a /`},
	} {
		t.Setenv("ROOKERY_ADMIN", c.variable)
		var parsed call
		if _, err := parsed.parse(strings.Fields(c.args)); err != nil {
			parsed.admin = err.Error()
		}
		if parsed.admin != c.want {
			t.Errorf("%q with %q gives %s, want %s", c.args, c.variable, parsed.admin, c.want)
		}
	}
}
