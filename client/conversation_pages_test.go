package client

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// Cleo writes after the first page, so her chat moves ahead of the second page.
func TestListHasAConversationThatMovesMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		row := func(user string, time int) string {
			return fmt.Sprintf(`{"conversation":{"user":%q},"time":"%d"}`, user, time)
		}
		page := func(end bool, rows ...string) string {
			return fmt.Sprintf(`{"conversations":[%s],"next":"n","end":%t}`, strings.Join(rows, ","), end)
		}
		pages := []string{page(false, row("ann", 4), row("ben", 3)), page(true, row("dan", 1)), page(false, row("cleo", 5), row("ann", 4))}
		rest := answeringREST()
		rest["GET /v1/conversations"] = func(string) (int, string) {
			next := pages[0]
			pages = pages[1:]
			return http.StatusOK, next
		}
		b := startOutageBot(t, linked(t), rest)
		defer b.stop()

		list, err := b.client.Conversations(t.Context())
		var users []string
		for _, item := range list {
			users = append(users, item.Conversation.User)
		}
		if want := []string{"cleo", "ann", "ben", "dan"}; err != nil || !slices.Equal(users, want) {
			t.Errorf("got %v and %v, want %v", users, err, want)
		}
	})
}
