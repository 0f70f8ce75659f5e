package store

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

func tableOf(valueSizes ...int) []byte {
	b := table.NewTableBuilder(table.Options{BlockSize: 128, BloomFalsePositive: 0.01})
	defer b.Close()
	for i, size := range valueSizes {
		b.Add(y.KeyWithTs(fmt.Appendf(nil, "key%03d", i), 1), y.ValueStruct{Value: bytes.Repeat([]byte{byte(i + 1)}, size)}, 0)
	}
	return b.Finish()
}

func checkBytes(data []byte) error {
	return (&tableCheck{file: bytes.NewReader(data), size: len(data)}).run()
}

// No byte of a table may be outside the check, and no damage may make the check panic.
func TestTableCheckFindsAnyDamage(t *testing.T) {
	whole := tableOf(10, 200, 30, 90)
	if err := checkBytes(whole); err != nil {
		t.Fatal(err)
	}
	for i := range whole {
		flipped, zeroed := bytes.Clone(whole), bytes.Clone(whole)
		flipped[i] ^= 1 << (i % 8)
		clear(zeroed[i:])
		for name, data := range map[string][]byte{"a flip": flipped, "zeros": zeroed, "a cut": whole[:i]} {
			if err := checkBytes(data); !errors.Is(err, ErrDamaged) {
				t.Errorf("%s at byte %d of %d: %v", name, i, len(whole), err)
			}
		}
	}
}

// A block may cross the end of the window, or be larger than it.
func TestTableCheckReadsLargeBlocks(t *testing.T) {
	data := tableOf(checkWindow-300, 1000, 2*checkWindow, 10)
	if err := checkBytes(data); err != nil {
		t.Fatal(err)
	}
	data[3*checkWindow]++
	if err := checkBytes(data); !errors.Is(err, ErrDamaged) {
		t.Errorf("damage in the large block: %v", err)
	}
}
