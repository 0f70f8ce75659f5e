package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// list renders up to limit rows of a scan.
func list(t *testing.T, r Reader, prefix, from []byte, limit int) (rows []string) {
	t.Helper()
	err := r.Scan(prefix, from, func(k, v []byte) bool {
		rows = append(rows, fmt.Sprintf("%s=%.12s/%d", k, v, len(v)))
		return len(rows) < limit
	})
	if err != nil {
		t.Fatal(err)
	}
	return rows
}

// An excerpt must show what the store showed at its start, wherever a row lies (either overlay, or
// Badger), whatever is written, and whatever checkpoints begin, fail or complete while it is in use.
func TestExcerptEqualsScan(t *testing.T) {
	s := open(t, small(fastDir(t)))
	random := rand.New(rand.NewPCG(3, 4))
	var pending *Frozen
	checkpointStep := func() {
		if pending == nil {
			pending, _ = s.Freeze()
			return
		}
		err := pending.Write(context.Background())
		if err == nil && random.IntN(4) == 0 {
			err = errors.New("the log did not record it")
		}
		s.Thaw(pending, err)
		pending = nil
	}
	sizes := map[string]int{"few": 4, "many": 60, "large": 12}
	users := slices.Sorted(maps.Keys(sizes))
	var checks []func()
	for round := range 40 {
		for range 80 {
			user := users[random.IntN(len(users))]
			k := key("%s/%c%02d", user, 'a'+random.IntN(3), random.IntN(sizes[user]))
			switch {
			case random.IntN(3) == 0:
				s.Delete(k)
			case user == "large":
				s.Put(k, fmt.Appendf(nil, "%d%s", round, strings.Repeat("x", 6000)))
			default:
				s.Put(k, fmt.Appendf(nil, "%d", round))
			}
		}
		for _, user := range users {
			if random.IntN(2) == 0 {
				checkpointStep()
			}
			prefix := key("%s/%s", user, []string{"", "a", "b", "c", "d"}[random.IntN(5)])
			k := key("%s/%c%02d", user, 'a'+random.IntN(3), random.IntN(sizes[user]))
			from, limit := [][]byte{nil, k}[random.IntN(2)], []int{1, 5, 1000}[random.IntN(3)]
			look := func(r Reader) []string {
				value, ok, err := r.Get(k)
				return slices.Concat(list(t, r, prefix, from, limit), list(t, r, k[:1], nil, 1000), []string{fmt.Sprintf("%.12s %t %v", value, ok, err)})
			}
			e, want := s.excerpt(k[:1], false), look(s)
			checks = append(checks, func() {
				if got := look(e); !slices.Equal(got, want) {
					t.Fatalf("round %d, %s from %s:\n got %v\nwant %v", round, prefix, from, got, want)
				}
				e.release()
			})
		}
		for open := random.IntN(12); len(checks) > open; {
			i := random.IntN(len(checks))
			checks[i]()
			checks = slices.Delete(checks, i, i+1)
		}
	}
}

// The loop must learn of each finished read and of a full queue, so that it never blocks on the
// workers.
func TestReaders(t *testing.T) {
	s := open(t, small(fastDir(t)))
	s.Put(key("u/a"), []byte("1"))
	woken, release := make(chan struct{}, 3), make(chan struct{})
	r := s.NewReaders(1, 2, func() { woken <- struct{}{} })
	defer r.Close()
	var results []string
	read := func() bool {
		var value string
		if r.Busy() {
			return false
		}
		r.Read(key("u/"), true, func(rows Reader) {
			<-release
			_ = rows.Scan(key("u/"), nil, func(_, v []byte) bool { value = string(v); return true })
		}, func() { results = append(results, value) })
		return true
	}
	if taken := []bool{read(), read(), read()}; !slices.Equal(taken, []bool{true, true, false}) {
		t.Errorf("with a limit of 2, reads accepted: %v", taken)
	}
	if r.Finish(); len(results) > 0 {
		t.Error("done ran before the work")
	}
	close(release)
	for len(results) < 2 {
		<-woken
		r.Finish()
	}
	if !slices.Equal(results, []string{"1", "1"}) || !read() {
		t.Errorf("results %q, or no further read is accepted", results)
	}
}
