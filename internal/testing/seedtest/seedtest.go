// Package seedtest gives randomized tests their seeds. They are the same in every run, unless TEST_SEED names another.
package seedtest

import (
	"cmp"
	"os"
	"strconv"
	"testing"
)

// Seed logs and returns TEST_SEED, which is 1 by default.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("TEST_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("TEST_SEED must be a number: %v", err)
	}
	t.Logf("TEST_SEED=%d", seed)
	return seed
}

// Seeds returns count seeds from Seed on. The default ones are followed by those with which the test has once failed.
func Seeds(t testing.TB, count uint64, failed ...uint64) (seeds []uint64) {
	t.Helper()
	first := Seed(t)
	for i := range count {
		seeds = append(seeds, first+i)
	}
	if first == 1 {
		seeds = append(seeds, failed...)
	}
	return seeds
}
