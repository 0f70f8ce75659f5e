package service

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// Each case holds in either order of the two members. "" is a node that states nothing.
func TestWhatANewNodeInherits(t *testing.T) {
	for _, c := range []struct{ name, own, a, b, want string }{
		{"registration", "", `"open"`, `"invite"`, `"invite"`},
		{"registration", "", "", `"closed"`, `"closed"`},
		{"registration", `"open"`, `"closed"`, `"closed"`, `"open"`},
		{"time-to-live", "", "9", "10", "10"},
		{"time-to-live", "5", "1", "10", "10"},
		{"time-to-live", "20", "1", "10", "20"},
		{"time-to-live", "5", "1", "", DefaultLimits["time-to-live"]},
		{"history", "", "9", "10", "9"},
		{"history", "", "9", "", ""},
		{"token-life", "", "9", "10", "9"},
		{"token-life", "", "3600000000000", "", "3600000000000"},
		{"token-life", "", "360000000000000", "", ""},
		{"replace-after", "", "1000000000", "", ""},
		{"rate-sends", "", `{"PerSecond":2,"Burst":9}`, "", `{"PerSecond":2,"Burst":9}`},
		{"strangers-per-day", "", "0", "50", "50"},
		{"strangers-per-day", "", "5", "50", "5"},
		{"rate-sends", "", `{"PerSecond":2,"Burst":9}`, `{"PerSecond":3,"Burst":1}`, `{"PerSecond":2,"Burst":9}`},
		{"directory", "", "true", "false", "false"},
		{"directory", "", "true", "", ""},
		{"web-app", "", "false", "", ""},
		{"users-cannot", "", "null", `["call"]`, `["call"]`},
		{"cors-origin", "", `["*"]`, `["https://a","https://b"]`, `["https://a","https://b"]`},
		{"before-send-url", "", `""`, `"https://a"`, `"https://a"`},
		{"before-send-on-failure", "", `"allow"`, `"refuse"`, `"refuse"`},
		{"before-send-on-failure", "", `"allow"`, "", ""},
		{"webhook-url", `""`, `"https://a"`, `"https://a"`, `""`},
		{"webhook-events", "", `["user.created"]`, "", `["user.created"]`},
		{"backup-key-file", `""`, `""`, File, File},
		{"webhook-secret-file", "", File, File, ""},
		{"of-a-later-version", "", "1", "1", ""},
	} {
		node := func(number uint16, value string) Node {
			n := Node{ID: fmt.Sprint(number), Number: number, Roles: Data | Gateway, Stated: Values{}}
			if value != "" {
				n.Stated[c.name] = value
			}
			return n
		}
		n := node(3, c.own)
		for _, members := range [][]Node{{node(1, c.a), node(2, c.b)}, {node(1, c.b), node(2, c.a)}} {
			if got := (Cluster{Nodes: members}).Join(n).Inheritance(n.ID).Over(n.Stated)[c.name]; got != c.want {
				t.Errorf("own %q and %v give %q, want %q", c.own, members, got, c.want)
			}
		}
	}
}

// A member that loses its key makes no backups, instead of plain ones, until the operator ends the need.
func TestTheNeedForTheBackupKeyStays(t *testing.T) {
	node := func(number uint16, key string) Node {
		return Node{ID: fmt.Sprint(number), Number: number, Roles: Data, Stated: Values{"backup-to": `"/backups"`, backupKey: key}}
	}
	c := Cluster{}.Join(node(1, File)).Join(node(2, File))
	for i := range c.Nodes {
		c = c.Restart(c.Nodes[i], node(uint16(i+1), `""`))
		if got := c.Inheritance("1")[backupKey].Value; got != File {
			t.Errorf("after %d restarts without the key, node 1 needs %q", i+1, got)
		}
	}
	if got := c.Forget(backupKey).Inheritance("1"); len(got) > 0 {
		t.Errorf("after the unset, node 1 inherits %v", got)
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
		{Data, nil, "backup-key-file (for backup-to), webhook-secret-file (for webhook-url)"},
		{Data, Values{"webhook-secret-file": File, "backup-key-file": `""`}, "backup-key-file (for backup-to)"},
	} {
		if got := Lacks(c.roles, c.own, inForce).String(); got != c.want {
			t.Errorf("roles %d with %v lack %q, want %q", c.roles, c.own, got, c.want)
		}
	}
}

// A webhook's URL is refused while its filters differ, so only a difference that is in force may count.
func TestDiffers(t *testing.T) {
	const name, bot = "webhook-users", `["bot"]`
	filtered, plain := Node{Roles: Data, Stated: Values{name: bot}}, Node{Roles: Data, Stated: Values{}}
	for what, c := range map[string]struct {
		Cluster
		want bool
	}{
		"one node filters": {Cluster{Nodes: []Node{filtered, plain}}, true},
		"set for all":      {Cluster{Nodes: []Node{filtered, plain}, Set: Values{name: bot}}, false},
		"inherited":        {Cluster{Nodes: []Node{filtered, {Roles: Data, Stated: Values{}, Record: Record{name: {Value: bot}}}}}, false},
		"a gateway":        {Cluster{Nodes: []Node{filtered, {Roles: Gateway, Stated: Values{}}}}, false},
		"an empty list":    {Cluster{Nodes: []Node{plain, {Roles: Data, Stated: Values{name: "[]"}}}}, false},
	} {
		if got := c.Differs(name); got != c.want {
			t.Errorf("%s: %v", what, got)
		}
	}
}

// However the members differ, a new node has all settings of a feature as one of them has them.
func TestAFeatureComesFromOneMember(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, f := range features {
		names := append([]string{f.main}, f.details...)
		for range 200 {
			var c Cluster
			for number := range uint16(3) {
				stated := Values{f.main: []string{`"a"`, `"b"`}[random.IntN(2)]}
				if f.main == "registration" {
					stated[f.main] = []string{`"webhook"`, `"closed"`}[random.IntN(2)]
				}
				for _, name := range f.details {
					stated[name] = []string{"", `["x"]`, `["y","z"]`}[random.IntN(3)]
					if name == "before-send-on-failure" {
						stated[name] = []string{"", `"allow"`, `"refuse"`}[random.IntN(3)]
					}
				}
				c.Nodes = append(c.Nodes, Node{ID: fmt.Sprint(number + 1), Number: number + 1, Roles: Data | Gateway, Stated: stated})
			}

			n := Node{ID: "4", Number: 4, Roles: Data | Gateway, Stated: Values{}}
			if random.IntN(2) == 0 {
				n.Stated[f.main] = c.Nodes[2].Stated[f.main]
			}
			got := c.Join(n).Inheritance(n.ID).Over(n.Stated)
			isModel := func(m Node) bool {
				return !slices.ContainsFunc(names, func(name string) bool { return got[name] != m.Stated[name] })
			}
			if !slices.ContainsFunc(c.Nodes, isModel) {
				t.Fatalf("a node with %v joins %v, and has %v", n.Stated, c.Nodes, got)
			}
		}
	}
}

// Up to release 0.8, a record could hold the default quota of a history, which no operator had chosen.
func TestTheFormerDefaultHistoryQuotaEnds(t *testing.T) {
	const name, former = "history-quota", "1073741824"
	for _, c := range []struct{ stated, held, want string }{
		{"", former, DefaultLimits[name]},
		{former, former, former},
		{"", "2147483648", "2147483648"},
	} {
		first := Node{ID: "1", Number: 1, Roles: Data, Stated: Values{}, Record: Record{name: {Value: c.held}}}
		second := Node{ID: "2", Number: 2, Roles: Data, Stated: Values{}, Record: first.Record}
		if c.stated != "" {
			first.Stated[name] = c.stated
		}
		if got := (Cluster{Nodes: []Node{first, second}}).WithoutDefaultHistoryQuota().Limit(name); got != c.want {
			t.Errorf("stated %q and held %s give %s, want %s", c.stated, c.held, got, c.want)
		}
	}
}
