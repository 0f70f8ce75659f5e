package rest

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Python and PHP escape all but ASCII, and Go escapes HTML. The limit must not depend on that.
func TestDataIsMeasuredWithoutNeedlessEscapes(t *testing.T) {
	const fits = (limits.Data - len(`{"a":""}`)) / len("é")
	long := func(letter string, n int) string { return `{"a":"` + strings.Repeat(letter, n) + `"}` }
	for _, c := range []struct{ given, want string }{
		{long(`\u00e9`, fits), long("é", fits)},
		{long(`\u00e9`, fits+1), "refused"},
		{`{"\u003c": "\/\ud83d\udc4d", "n": 1.50}`, `{"<":"/👍","n":1.50}`},
		{`{"a":"\\u00e9\\","b":"\u0022\u0000\n"}`, `{"a":"\\u00e9\\","b":"\"\u0000\n"}`},
		{`{"a":"\ud83d"}`, "refused"},
	} {
		refused := "refused"
		got := &refused
		if f := (Data{&got}).read([]byte(c.given), "data"); *got != c.want {
			t.Errorf("%.40s gives %.40s (%v), want %.40s", c.given, *got, f, c.want)
		}
	}
}
