package admin

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// An invalid request is refused with all of its faults.
func TestBulkFaults(t *testing.T) {
	users := make([]string, limits.BulkUsers+1)
	for i := range users {
		users[i] = fmt.Sprintf(`{"user":"u%d"}`, i)
	}
	for _, c := range []struct{ name, body, want string }{
		{"no users", `{}`, "users: 0"},
		{"too many", `{"users":[` + strings.Join(users, ",") + `]}`, "users: 1001"},
		{"a member unknown", `{"users":[{"user":"a","device":2}]}`, "users[0].device: unknown field"},
		{"a number for a name", `{"users":[{"user":"a"},{"user":4915112345678}]}`, "users[1].user: must be a string"},
		{"a fraction", `{"users":[{"user":"a","devices":1.5}]}`, "users[0].devices: must be a whole number"},
		{"a float, read as a number", `{"users":[{"user":"a","devices":11.0}]}`, "users[0].devices: 11"},
		{"a string, read as a number", "\ufeff" + `{"users":[{"user":"a","name":null,"devices":"11"}]}`, "users[0].devices: 11"},
		{"a password in Latin-1", `{"users":[{"user":"a","password":"caf` + "\xe9" + ` noir"}]}`, "users[0].password: is not valid UTF-8"},
		{"a name for a row", `{"users":["a"]}`, "users[0]: is not a JSON object"},
		{"two documents", `{"users":[{"user":"a"}]}` + "\n" + `{"users":[{"user":"b"}]}`, "line 2, column 1: more text follows"},
		{"a bad name", `{"users":[{"user":"a"},{"user":"g_x"}]}`, "users[1].user"},
		{"too many devices", `{"users":[{"user":"a","devices":11}]}`, "users[0].devices: 11"},
		{"a negative count", `{"users":[{"user":"a","devices":-1}]}`, "users[0].devices: -1"},
		{"a short password", `{"users":[{"user":"a","password":"short"}]}`, "users[0].password"},
		{"two faults", `{"users":[{"user":"g_x","devices":11}]}`, "users[0].devices"},
		{"not JSON", `users`, "body"},
	} {
		if _, err := readBulk(httptest.NewRequestWithContext(t.Context(), "POST", "/", strings.NewReader(c.body))); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: want a fault with %q, got %v", c.name, c.want, err)
		}
	}
}
