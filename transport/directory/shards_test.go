package directory

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const testShards = 64

func testShardOf(id string) uint32 { return crc32.ChecksumIEEE([]byte(id))%testShards + 1 }

// farShards holds each shard's accounts, and answers after a second.
type farShards [testShards + 1][]string

func (s *farShards) Ask(_ context.Context, q *nodepb.Ask) (*nodepb.Answer, error) {
	time.Sleep(time.Second)
	users := s[testShardOf(q.GetUser())]
	users = users[slices.Index(users, q.GetListUsers().GetAfter())+1:]
	page := &nodepb.UserList{End: len(users) <= limits.DirectoryPage}
	for _, user := range users[:min(len(users), limits.DirectoryPage)] {
		page.Users, page.Next = append(page.Users, &nodepb.UserSummary{User: user}), user
	}
	return &nodepb.Answer{Body: &nodepb.Answer_UserList{UserList: page}}, nil
}

// A call that covers many shards does not take a round trip for each.
func TestShardsAreAskedTogether(t *testing.T) {
	for _, accounts := range []int{0, 100, 1000, 20_000} {
		synctest.Test(t, func(t *testing.T) {
			var shards farShards
			for i := range accounts {
				user := fmt.Sprint("u", i)
				shards[testShardOf(user)] = append(shards[testShardOf(user)], user)
			}
			d := New(Config{Actors: &shards, Shards: func() uint32 { return testShards }, ShardOf: testShardOf})

			var listed []string
			for after, more := "", true; more; {
				began := time.Now()
				users, end, f := d.List(t.Context(), after, limits.DirectoryPage)
				if trips := time.Since(began).Seconds(); f != nil || trips > 3 {
					t.Fatalf("%d accounts: a page took %v round trips: %v", accounts, trips, f)
				}
				for _, u := range users {
					listed, after = append(listed, u.GetUser()), u.GetUser()
				}
				more = !end
			}
			if !slices.Equal(listed, slices.Concat(shards[:]...)) {
				t.Errorf("the %d listed accounts are not the %d in order", len(listed), accounts)
			}

			began := time.Now()
			if _, f := d.EraseWaiting(t.Context(), &nodepb.EraseWaiting{}); f != nil || time.Since(began) != time.Second {
				t.Errorf("erasing took %v round trips: %v", time.Since(began).Seconds(), f)
			}
		})
	}
}
