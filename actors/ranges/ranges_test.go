package ranges

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// spans makes ranges of pairs of first and last.
func spans(pairs ...uint64) (r []*storepb.Range) {
	for pair := range slices.Chunk(pairs, 2) {
		r = append(r, &storepb.Range{First: pair[0], Last: pair[1]})
	}
	return r
}

func show(r []*storepb.Range) string {
	var parts []string
	for _, x := range r {
		if x.GetFirst() == x.GetLast() {
			parts = append(parts, fmt.Sprint(x.GetFirst()))
		} else {
			parts = append(parts, fmt.Sprintf("%d-%d", x.GetFirst(), x.GetLast()))
		}
	}
	return strings.Join(parts, ",")
}

func TestMergeAt(t *testing.T) {
	for _, c := range []struct {
		r    []*storepb.Range
		i    int
		gap  uint64
		want string
	}{
		{spans(1, 1, 2, 2), 0, 1, "1-2"},
		{spans(1, 1, 3, 3), 0, 1, "1,3"},
		{spans(1, 1, 3, 3), 0, 2, "1-3"},
		{spans(1, 1, 3, 3), 1, 9, "1,3"},
		{spans(1, 1, 3, 3), -1, 9, "1,3"},
		{spans(1, 5, 6, 9, 20, 30), 1, ^uint64(0), "1-5,6-30"},
		{nil, 0, 1, ""},
	} {
		before := show(c.r)
		if got := show(mergeAt(c.r, c.i, c.gap)); got != c.want {
			t.Errorf("%s at %d with gap %d: %s, want %s", before, c.i, c.gap, got, c.want)
		}
	}
}

func TestWithin(t *testing.T) {
	for _, c := range []struct {
		r         []*storepb.Range
		delivered uint64
		want      string
	}{
		{nil, 5, ""},
		{spans(1, 3), 0, ""},
		{spans(1, 3), 2, "1-2"},
		{spans(1, 3), 3, "1-3"},
		{spans(1, 3, 5, 9), 4, "1-3"},
		{spans(1, 3, 5, 9), 5, "1-3,5"},
	} {
		before := show(c.r)
		if got := show(Within(c.r, 0, c.delivered)); got != c.want {
			t.Errorf("%s below %d: %s, want %s", before, c.delivered, got, c.want)
		}
		if show(c.r) != before {
			t.Errorf("%s below %d changed its argument", before, c.delivered)
		}
	}
}

func TestUnion(t *testing.T) {
	for _, c := range []struct {
		a, b []*storepb.Range
		want string
	}{
		{nil, nil, ""},
		{spans(1, 2), nil, "1-2"},
		{nil, spans(1, 2), "1-2"},
		{spans(1, 2), spans(3, 3), "1-3"},
		{spans(1, 9), spans(2, 3, 5, 6), "1-9"},
		{spans(1, 1, 5, 6), spans(3, 3, 6, 8, 10, 10), "1,3,5-8,10"},
	} {
		a, b := show(c.a), show(c.b)
		for _, got := range []string{show(Union(c.a, c.b)), show(Union(c.b, c.a))} {
			if got != c.want {
				t.Errorf("%s and %s: %s, want %s", a, b, got, c.want)
			}
		}
		if show(c.a) != a || show(c.b) != b {
			t.Errorf("%s and %s were changed, and rows may hold them", a, b)
		}
	}
}
