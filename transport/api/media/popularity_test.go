package media

import (
	"strconv"
	"testing"
	"time"
)

func TestPopularityFindsHotIDsAmongManyAndForgetsThem(t *testing.T) {
	now := time.Now()
	p := newPopularity(nil, func() time.Time { return now })
	expect := func(top int, want float64) {
		t.Helper()
		if got := p.share(top); !(got <= want+0.001 && got >= want-0.01) {
			t.Errorf("the top %d have a share of %v, want %v", top, got, want)
		}
	}
	expect(1, 0)
	// One id gets a quarter, nine share another, and the rest are downloaded once.
	for i := range 9000 {
		for _, id := range []string{"a" + strconv.Itoa(i), "hot", "b" + strconv.Itoa(i), "warm" + strconv.Itoa(i%9)} {
			if p.count(id); len(p.counts) > popularIDs {
				t.Fatalf("%d ids have a count", len(p.counts))
			}
		}
	}
	expect(1, 0.25)
	expect(10, 0.5)

	now = now.Add(2 * popularHalfLife)
	for range 9000 {
		p.count("new")
	}
	expect(1, 0.5)
	now = now.Add(100 * popularHalfLife)
	expect(100, 0)
}
