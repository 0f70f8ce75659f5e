package takedown

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// A list with the most entries must fit what a restore reads, and a longer one must say why it is not written.
func TestLongestList(t *testing.T) {
	size := func(marks int) int {
		list := List{Marks: Marks{}}
		for i := range marks {
			list.Marks[File(fmt.Sprint(i))] = Always
		}
		data, err := list.Encode()
		if err != nil {
			t.Fatal(err)
		}
		return len(data)
	}
	if longest := size(1) + (size(2)-size(1))*limits.TakedownMarks; longest > limits.TakedownListBytes {
		t.Errorf("the longest list has %d bytes", longest)
	}
	list := List{Marks: make(Marks, limits.TakedownMarks+1)}
	for i := range limits.TakedownMarks + 1 {
		list.Marks[fmt.Sprint(i)] = Always
	}
	if _, err := list.Encode(); err == nil || !strings.Contains(err.Error(), "more than 1000000 entries") {
		t.Errorf("one more entry gives %v", err)
	}
}
