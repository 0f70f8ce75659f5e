package mailbox

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

type fataler interface{ Fatalf(string, ...any) }

// anAccept is the mutation for the n-th send from a peer's device. Each of its rows records n.
func anAccept(user, peer string, device uint32, n uint64, payload int) *storepb.Mutation {
	return &storepb.Mutation{User: user, Op: &storepb.Mutation_Accept{Accept: &storepb.Accept{
		Peer: peer, Device: device, Sender: &storepb.Sender{Accepted: n}, Results: &storepb.Results{Orders: []uint64{n}},
		Mailbox: &storepb.MailboxRow{LastSeq: n},
		Entry: &storepb.Entry{Seq: n, Body: &storepb.Entry_Message{Message: &storepb.Message{
			From: peer, Payload: bytes.Repeat([]byte{byte(n)}, payload),
		}}},
	}}}
}

func batchOf(tb fataler, list ...*storepb.Mutation) []byte {
	data, err := proto.Marshal(&storepb.Batch{Mutations: list})
	if err != nil {
		tb.Fatalf("%v", err)
	}
	return data
}

func rowsOf(tb fataler, data []byte) rows {
	b, err := ReadBatch(data)
	if err != nil {
		tb.Fatalf("%v", err)
	}
	r := rows{}
	for m := range b.Mutations() {
		NewExpander(testSpace).Expand(m, r)
	}
	return r
}

func TestCoalesce(t *testing.T) {
	first := anAccept("bob", "alice", 1, 1, 100)
	for name, c := range map[string]struct {
		next      *storepb.Mutation
		coalesced bool
	}{
		"the next send":  {anAccept("bob", "alice", 1, 2, 100), true},
		"a new row":      {anAccept("bob", "alice", 1, 1+ResultsInRow, 100), false},
		"another device": {anAccept("bob", "alice", 2, 2, 100), false},
		"another peer":   {anAccept("bob", "carol", 1, 2, 100), false},
		"another user":   {anAccept("dave", "alice", 1, 2, 100), false},
		"a long one":     {anAccept("bob", "alice", 1, 2, maxCoalesced), false},
	} {
		if saved := Coalesce(batchOf(t, first, c.next)); saved > 0 != c.coalesced {
			t.Errorf("%s: %d bytes saved", name, saved)
		}
	}
	// Our encoder never puts the user last. Moving it to the front would overwrite the entry.
	first.User = ""
	backwards := append(partOf(batchOf(t, first), batchMutations), mutationUser<<3|wireBytes, 3, 'b', 'o', 'b')
	both := slices.Concat(appendHead(nil, batchMutations, len(backwards)), backwards, batchOf(t, anAccept("bob", "alice", 1, 2, 100)))
	if saved := Coalesce(both); saved != 0 {
		t.Errorf("the user last: %d bytes saved", saved)
	}
}

// For any two mutations, the coalesced batch writes the same rows and ends with the second mutation
// unchanged.
func TestCoalescedWritesTheSameRows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func() *storepb.Mutation {
			rarely := func(label string) bool { return rapid.IntRange(0, 7).Draw(t, label) == 5 }
			name := func(label string) string { return map[bool]string{false: "usual", true: "other"}[rarely(label)] }
			m := anAccept(name("user"), name("peer"), 1, rapid.Uint64Range(1, ResultsInRow+1).Draw(t, "n"), rapid.IntRange(0, 200).Draw(t, "payload"))
			switch a := m.GetAccept(); {
			case rarely("device"):
				a.Device++
			case rarely("discarded"):
				a.Entry = nil
			case rarely("nobody's"):
				m.User = ""
			case rarely("no send"):
				m.Op = &storepb.Mutation_Append{Append: &storepb.Append{Entry: a.GetEntry()}}
			}
			return m
		}
		first, second := draw(), draw()
		data := batchOf(t, first, second)
		want := rowsOf(t, data)
		data = data[:len(data)-Coalesce(data)]
		if got := rowsOf(t, data); !maps.Equal(got, want) {
			t.Fatal(difference(got, want))
		}
		if !bytes.HasSuffix(data, batchOf(t, second)) {
			t.Fatal("the second is not at the end")
		}
	})
}

func BenchmarkCoalesce(b *testing.B) {
	both := batchOf(b, anAccept("recipient-1234", "sender-1234567", 1, 1, 100), anAccept("recipient-1234", "sender-1234567", 1, 2, 100))
	data := make([]byte, len(both))
	for b.Loop() {
		if Coalesce(data[:copy(data, both)]) == 0 {
			b.Fatal("nothing is saved")
		}
	}
}
