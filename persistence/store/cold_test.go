package store

import (
	"bytes"
	"fmt"
	"runtime"
	"runtime/metrics"
	"testing"
)

const partNameBytes = 8

// A cache of testCacheBytes holds the parts of 3*manyUsers users, but fewer than manyUsers parts stay warm.
const testCacheBytes, manyUsers = 4 * mib, 2500

// cacheOfUsers returns a cache in which each part has a name of partNameBytes.
func cacheOfUsers(t *testing.T, bytes int) *Cache {
	cfg := small(fastDir(t))
	cfg.CacheBytes = bytes
	cfg.Split = func(key []byte) int { return min(len(key), partNameBytes) / partNameBytes * partNameBytes }
	return open(t, cfg).Cache()
}

func userKey(user int, suffix string) []byte { return key("u%07d%s", user, suffix) }

// keepUser caches three things for a user: a row, the absence of another row, and the result of a complete scan.
func keepUser(c *Cache, user int) {
	c.keep(userKey(user, "a"), bytes.Repeat([]byte{byte(user)}, user%300), true)
	c.keep(userKey(user, "b"), nil, false)
	c.keepScan(scanResult{prefix: userKey(user, "c"), rows: []Row{{userKey(user, "c1"), []byte("x")}}})
}

// Packing a part must preserve rows of every length, and also the record of which rows are absent.
func TestColdPartKnowsWhatItKnewWarm(t *testing.T) {
	const users = 3 * manyUsers
	c := cacheOfUsers(t, testCacheBytes)
	c.s.empty = false // an empty store would answer every read without the cache
	for user := range users {
		keepUser(c, user)
	}
	if len(c.parts) >= manyUsers || len(c.parts)+c.cold.index.Len() != users {
		t.Fatalf("%d parts are warm, and %d cold", len(c.parts), c.cold.index.Len())
	}

	for user := range users {
		var got string
		for _, suffix := range []string{"a", "b", "c1", "c2", "d"} {
			value, ok, err := c.Get(userKey(user, suffix))
			got += fmt.Sprint(bytes.Count(value, []byte{byte(user)}) == len(value) || suffix == "c1", len(value), ok, err == nil, ";")
		}
		if want := fmt.Sprintf("true %d true true;true 0 false true;true 1 true true;true 0 false true;true 0 false false;", user%300); got != want {
			t.Fatalf("user %d: got %s, want %s", user, got, want)
		}
	}
}

// A cold part must reflect writes and Forget, or a user would be loaded with stale rows.
func TestColdPartsStayCurrent(t *testing.T) {
	c := cacheOfUsers(t, testCacheBytes)
	for user := range 2 * manyUsers {
		keepUser(c, user)
	}
	c.write(userKey(1, "a"), []byte("new"), kept)
	c.Forget(userKey(2, ""))
	c.Forget([]byte("u000001")) // users 10 to 19
	for user := range manyUsers {
		keepUser(c, 2*manyUsers+user)
	}

	if value, _, err := c.Get(userKey(1, "a")); string(value) != "new" {
		t.Errorf("the written row is %q (%v)", value, err)
	}
	for user, want := range map[int]bool{2: false, 3: true, 10: false, 19: false, 20: true} {
		if c.Has(userKey(user, "")) != want {
			t.Errorf("user %d is kept: %t", user, !want)
		}
	}
}

// A full cache drops its oldest parts, and reuses their memory.
func TestFullCacheDropsTheOldestParts(t *testing.T) {
	const limit, users = mib, 20_000
	c := cacheOfUsers(t, limit)
	for user := range users {
		keepUser(c, user)
		c.use(userKey(0, ""))
	}

	if used := c.bytes + c.cold.bytes(); used > limit || used < limit*9/10 {
		t.Errorf("the cache uses %d of %d bytes", used, limit)
	}
	if taken := int(c.cold.blocks.Last()) * coldBlockBytes; taken > limit {
		t.Errorf("the cold parts have taken %d bytes", taken)
	}
	if !c.Has(userKey(0, "")) || c.Has(userKey(1, "")) || !c.Has(userKey(users-2000, "")) {
		t.Error("the cache has not kept the parts that were used last")
	}
}

// The parts of large, busy groups must stay warm, or each access would unpack one part and pack another.
func TestLargePartsInUseStayWarm(t *testing.T) {
	const groups = 32
	c := cacheOfUsers(t, DefaultCacheBytes)
	for group := range groups {
		for row := range 25 {
			c.keep(userKey(group, fmt.Sprint(row)), make([]byte, cachedValueBytes/2), true)
		}
	}
	if len(c.parts) != groups {
		t.Errorf("%d of %d parts are warm", len(c.parts), groups)
	}
}

// A garbage collection must scan only the warm share of the cache.
func TestCollectorSkipsColdParts(t *testing.T) {
	scanned := func() int {
		runtime.GC()
		sample := []metrics.Sample{{Name: "/gc/scan/heap:bytes"}}
		metrics.Read(sample)
		return int(sample[0].Value.Uint64())
	}
	const users = 50_000
	c := cacheOfUsers(t, 24*mib)
	before := scanned()
	for user := range users {
		keepUser(c, user)
	}
	if each := (scanned() - before) / users; each > partOverhead/3 || !c.Has(userKey(0, "")) {
		t.Errorf("a collection scans %d bytes for each part", each)
	}
}

// A part with several leaves must keep its rows in order, and accept writes after it is unpacked.
func TestLargePartSurvivesPacking(t *testing.T) {
	const rows = 5 * leafRows
	c := cacheOfUsers(t, testCacheBytes)
	c.s.empty = false
	c.keepScan(scanResult{prefix: userKey(0, "")})
	for step := range 2 { // the odd rows are written into the unpacked part
		for row := step; row < rows; row += 2 {
			c.write(userKey(0, fmt.Sprintf("%04d", row)), make([]byte, row), kept)
		}
		p := c.find(userKey(0, ""))
		c.cold.put(p)
		c.drop(p)
	}

	seen := 0
	err := c.Scan(userKey(0, ""), nil, func(key, value []byte) bool {
		if !bytes.Equal(key, userKey(0, fmt.Sprintf("%04d", seen))) || len(value) != seen {
			t.Fatalf("row %d is %q, with %d bytes", seen, key, len(value))
		}
		seen++
		return true
	})
	if err != nil || seen != rows {
		t.Errorf("the scan found %d of %d rows (%v)", seen, rows, err)
	}
}
