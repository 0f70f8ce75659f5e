package session

import (
	"net/netip"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// checker is a scene whose token worker runs only when the test says so.
type checker struct {
	*scene
	working          bool
	onLoop, onWorker int // signatures checked
}

func newChecker(t *testing.T) *checker {
	c := &checker{scene: newScene(t, nil)}
	c.g.verifier = c
	recognize := func(token string) (Identity, bool) { return Identity{User: "alice", Device: 2}, token == "cached" }
	c.g.UseTokenWorker(recognize, func(func()) bool { return false })
	return c
}

func (c *checker) Identify(token string) (Identity, error) {
	if c.working {
		c.onWorker++
	} else {
		c.onLoop++
	}
	return c.scene.Identify(token)
}

func (c *checker) work() {
	for len(c.g.tokens.todo) > 0 {
		c.working = true
		c.g.tokens.work(<-c.g.tokens.todo)
		c.working = false
		c.g.Flush()
	}
}

// A client gets the same answers wherever its token is checked, and the loop checks none for an ordinary client.
func TestTokensAreCheckedOffTheLoop(t *testing.T) {
	const good, bad, bare, ping = `{"hello":{"token":"good"}}`, `{"hello":{"token":"bad"}}`, `{"hello":{}}`, `{"ping":{}}`
	accepted, refused := []string{"admit…", "alice: attach 1 acked 0"}, []string{"close 4101 the token is not valid"}
	for name, test := range map[string]struct {
		bearer           string
		frames, want     []string
		onLoop, onWorker int
	}{
		"a good token":                {"", []string{good}, accepted, 0, 1},
		"a bad token":                 {"", []string{bad}, refused, 0, 1},
		"a cached token":              {"", []string{`{"hello":{"token":"cached","acked":"4"}}`}, []string{"admit…", "alice: attach 2 acked 4"}, 0, 0},
		"an unknown key":              {"", []string{`{"hello":{"token":"undecided"}}`}, []string{"close 1013…"}, 0, 1},
		"a good upgrade":              {"good", []string{bare}, accepted, 0, 1},
		"a bad upgrade":               {"bad", nil, refused, 0, 1},
		"a bad upgrade, a good hello": {"bad", []string{good}, refused, 0, 1},
		"a good upgrade, a bad hello": {"good", []string{bad}, refused, 0, 2},
		"a frame after a good hello":  {"", []string{good, ping}, append(accepted, "pause"), 1, 0},
		"a frame after a bad hello":   {"", []string{bad, ping}, refused, 1, 0},
		"a second hello":              {"", []string{bad, good}, refused, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newChecker(t)
			c.openWith(test.bearer)
			if test.frames != nil {
				c.write(test.frames...)
			}
			c.work()
			c.expect(test.want...)
			if c.onLoop != test.onLoop || c.onWorker != test.onWorker {
				t.Errorf("%d checks on the loop and %d on the worker, want %d and %d", c.onLoop, c.onWorker, test.onLoop, test.onWorker)
			}
		})
	}
}

// Bad tokens that fill the worker's queue get no client refused, and cost nothing once their clients have left.
func TestFloodOfBadTokens(t *testing.T) {
	c := newChecker(t)
	for conn := range uint64(limits.TokenChecks) {
		c.g.Opened(100+conn, netip.Addr{}, frames.JSON, "bad")
		c.g.Closed(100 + conn)
	}
	c.open()
	c.write(`{"hello":{"token":"good"}}`)
	c.expect("admit…", "alice: attach 1 acked 0")

	c.work()
	c.expect()
	if c.onLoop != 1 || c.onWorker != 0 || c.g.tokens.open != 0 {
		t.Errorf("%d checks on the loop, %d on the worker, %d open", c.onLoop, c.onWorker, c.g.tokens.open)
	}
}
