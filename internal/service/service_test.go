package service

import "testing"

// Each case holds in either order of the two members.
func TestInherit(t *testing.T) {
	for _, c := range []struct{ name, own, a, b, want string }{
		{"registration", "", `"open"`, `"invite"`, `"invite"`},
		{"registration", `"open"`, `"closed"`, `"closed"`, `"open"`},
		{"time-to-live", "", "9", "10", "10"},
		{"time-to-live", "5", "1", "10", "10"},
		{"time-to-live", "20", "1", "10", "20"},
		{"token-life", "", "9", "10", "9"},
		{"strangers-per-day", "", "0", "50", "50"},
		{"strangers-per-day", "", "5", "50", "5"},
		{"rate-sends", "", `{"PerSecond":2,"Burst":9}`, `{"PerSecond":3,"Burst":1}`, `{"PerSecond":2,"Burst":9}`},
		{"directory", "", "true", "false", "false"},
		{"users-cannot", "", "null", `["call"]`, `["call"]`},
		{"cors-origin", "", `["*"]`, `["https://a","https://b"]`, `["https://a","https://b"]`},
		{"before-send-url", "", `""`, `"https://a"`, `"https://a"`},
		{"before-send-on-failure", "", `"allow"`, `"refuse"`, `"refuse"`},
		{"webhook-url", `""`, `"https://a"`, `"https://a"`, `""`},
		{"backup-key-file", `""`, `""`, File, File},
		{"webhook-secret-file", "", File, File, ""},
		{"of-a-later-version", "", "1", "1", ""},
	} {
		own := Values{}
		if c.own != "" {
			own[c.name] = c.own
		}
		a, b := Statement{1, Values{c.name: c.a}}, Statement{2, Values{c.name: c.b}}
		for _, others := range [][]Statement{{a, b}, {b, a}} {
			if got := Inherit(own, others).Over(own)[c.name]; got != c.want {
				t.Errorf("own %q and %v give %q, want %q", c.own, others, got, c.want)
			}
		}
	}
}

// A node needs only the files for the work of its roles.
func TestLacks(t *testing.T) {
	inForce := Values{
		"webhook-url": `"https://a"`, "backup-to": `"/b"`, "backup-key-file": File, "backup-s3-endpoint": `"https://s3"`,
		"issuer": `"https://i"`, "issuer-keys": File, "ice-servers": `["stun:turn.example.org"]`,
	}
	for _, c := range []struct {
		roles Roles
		own   Values
		want  string
	}{
		{Gateway, nil, "issuer-keys (for issuer)"},
		{Data, nil, "webhook-secret-file (for webhook-url), backup-key-file (for backup-to)"},
		{Data, Values{"webhook-secret-file": File, "backup-key-file": `""`}, "backup-key-file (for backup-to)"},
	} {
		if got := Lacks(c.roles, c.own, inForce).String(); got != c.want {
			t.Errorf("roles %d with %v lack %q, want %q", c.roles, c.own, got, c.want)
		}
	}
}
