package frames

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Each part is what Append makes of as many whole frames as fit, and a larger frame is alone.
func TestCut(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, enc := range []Encoding{JSON, Protobuf} {
		join := func(dst []byte, f *clientpb.ServerFrame) []byte {
			out, err := Append(dst, enc, f)
			if err != nil {
				t.Fatal(err)
			}
			return out
		}
		for size := 1; size < 400; size++ {
			var joined []byte
			want := [][]byte{nil}
			for range 1 + random.IntN(10) {
				f := &clientpb.ServerFrame{Body: &clientpb.ServerFrame_GoAway{GoAway: &clientpb.GoAway{Reason: strings.Repeat("x\n", random.IntN(80))}}}
				joined = join(joined, f)
				last := &want[len(want)-1]
				if longer := join(*last, f); len(*last) == 0 || len(longer) <= size {
					*last = longer
				} else {
					want = append(want, join(nil, f))
				}
			}

			for i, part := range want {
				var got []byte
				if got, joined = Cut(joined, enc, size); !bytes.Equal(got, part) {
					t.Fatalf("%v, size %d: part %d is %q, want %q", enc, size, i, got, part)
				}
			}
			if len(joined) > 0 {
				t.Fatalf("%v, size %d: %q is left", enc, size, joined)
			}
		}
	}
}
