package store

import (
	"bytes"
	"path/filepath"
	"testing"

	dto "github.com/prometheus/client_model/go"
)

// tablesOfTwoKinds returns the folder of a closed store with 300 kB under the key prefix a, and 900 kB under b.
func tablesOfTwoKinds(t *testing.T) string {
	dir := fastDir(t)
	c := small(dir)
	c.ChunkBytes = 0
	s, err := Open(c)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 1200 {
		s.Put(key("%c%04d", "abbb"[i%4], i), bytes.Repeat([]byte{1}, 1000))
	}
	checkpoint(t, s)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

// The table size metric must be current even before the hourly maintenance or a purge has run.
func TestTableBytesIsAlwaysCurrent(t *testing.T) {
	c := small(tablesOfTwoKinds(t))
	s := open(t, c)
	gauge := func() float64 {
		var m dto.Metric
		if err := c.Metrics.TableBytes.Write(&m); err != nil {
			t.Fatal(err)
		}
		return m.GetGauge().GetValue()
	}
	if tables, _ := filepath.Glob(filepath.Join(c.Dir, "*.sst")); len(tables) == 0 {
		t.Fatal("the store has no table")
	}
	if got := gauge(); got < 1.2e6 || got > 1.4e6 {
		t.Errorf("the gauge is %.0f with 1.2 MB of rows", got)
	}

	s.Close()
	if got := gauge(); got != 0 {
		t.Errorf("the gauge is %.0f after Close", got)
	}
}

// SampleTables must find how many bytes each key prefix uses, although it reads only the tables' indexes.
func TestSampleTables(t *testing.T) {
	s := open(t, small(tablesOfTwoKinds(t)))
	sizes := map[byte]int64{}
	s.SampleTables(t.Context(), func(key []byte, bytes int64) { sizes[key[0]] += bytes })
	if a, b := sizes['a'], sizes['b']; a < 290e3 || a > 330e3 || b < 890e3 || b > 970e3 {
		t.Errorf("a has %d bytes, and b %d", a, b)
	}

	s.Close()
	s.SampleTables(t.Context(), func([]byte, int64) { t.Error("a closed store was read") })
}
