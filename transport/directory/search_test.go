package directory

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/words"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Typing must not read a long list for each key, and a list that takes longer than one request must still get read.
func TestSearchRenewsItsCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var accounts, pages int
		s := NewSearch(func(_ context.Context, after string, limit int) (users []*nodepb.UserSummary, end bool, f *nodepb.Fault) {
			pages++
			time.Sleep(searchReading / 2)
			last, _ := strconv.Atoi(after)
			for id := last + 1; id <= min(last+limit, accounts); id++ {
				users = append(users, &nodepb.UserSummary{User: strconv.Itoa(id), Name: "Ann", Banned: id == 2})
			}
			return users, last+limit >= accounts, nil
		})
		for _, step := range []struct {
			wait        time.Duration
			accounts    int
			query, want string
			pages       int
		}{
			{0, 1, "ann", "[1]", 1},
			{0, 3, "ann", "[1 3]", 1},
			{0, 700, "700", "[]", 2},
			{0, 700, "700", "[700]", 1},
			{0, 400, "700", "[700]", 0},
			{searchMaxAge, 400, "700", "[]", 2},
		} {
			time.Sleep(step.wait)
			accounts, pages = step.accounts, 0
			if got, f := s.Find(t.Context(), words.Of(step.query)); f != nil || fmt.Sprint(got) != step.want || pages != step.pages {
				t.Errorf("%+v: got %v, %v from %d pages", step, got, f, pages)
			}
		}
		if got, _ := s.Find(t.Context(), words.Of("a")); len(got) != limits.DirectoryResults {
			t.Errorf("got %d results", len(got))
		}
	})
}
