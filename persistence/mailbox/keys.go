// Package mailbox names the rows that actors and shards keep: their keys, and
// what a mutation of the log writes into them.
//
// A key is shard (4 bytes, big endian), version of the shard's key space (4),
// length of the actor's id (1), the id, kind (1), suffix. The rows of one actor
// are therefore contiguous, and a shard's own rows, with the empty id, come
// first. Numbers in suffixes are big endian, so that they sort.
package mailbox

import (
	"encoding/binary"
	"fmt"
)

// Kind of a row.
type Kind byte

// Kinds of a user's rows, with their suffixes and values.
const (
	Account   Kind = 'a' // -: AccountRow
	Summary   Kind = 'B' // -: SummaryRow
	Senders   Kind = 'P' // peer: SendersRow
	Cursor    Kind = 'c' // device 4: Cursor
	Device    Kind = 'd' // device 4: DeviceRow
	Entry     Kind = 'e' // seq 8: Entry
	Head      Kind = 'h' // -: HeadRow
	Result    Kind = 'i' // peer, device 4, row 1: Results
	Rewrite   Kind = '4' // period 4, peer, device 4, place 1: Rewrite
	Mailbox   Kind = 'm' // -: MailboxRow
	Receipt   Kind = 'r' // peer, by: ReceiptRow
	Sender    Kind = 's' // peer, device 4: Sender
	Seen      Kind = 't' // device 4: SeenRow
	Sent      Kind = 'v' // peer: SentRow
	Watermark Kind = 'w' // peer: Watermark
)

// Kinds of a shard's own rows.
const (
	OutboxNumber Kind = 'n' // shard 4: InboxMark (the last number given)
	Outbox       Kind = 'o' // shard 4, number 8: Step
	Resume       Kind = 'u' // actor id: empty
	Inbox        Kind = 'x' // shard 4: InboxMark
)

// Kinds of a shard's own rows for its jobs. They are not Reserved.
const (
	Job      Kind = 'j' // queue 1, number 8: Job; no key is written twice
	JobQueue Kind = 'q' // queue 1: JobQueueRow
	JobIndex Kind = 'I' // key suffix: JobIndexPrefix, then an 8-byte number; the value is empty
)

// JobIndexPrefix returns the prefix that selects the index rows of one message's events in a queue. In a key, the
// prefix follows the row kind JobIndex.
func JobIndexPrefix(queue byte, message []byte) []byte {
	return append([]byte{queue, byte(len(message))}, message...)
}

// Era is a shard's own row after a restore. It has no suffix,
// and a number of 4 bytes as its value.
const Era Kind = 'E'

// Undelivered is the kind of the first shard's own rows that exist only while a restore runs. The suffix is
// a number of 8 bytes, and the value a Step.
const Undelivered Kind = 'U'

// Kinds of a shard's own rows for quarantined actors. They are not Reserved.
const (
	Quarantine Kind = 'Q' // actor id: QuarantineRow
	Parked     Kind = 'p' // ParkedSuffix: Step
	Reprieve   Kind = 'R' // actor id: ReprieveRow
)

// Reserved reports whether k is a kind that the features of an actor must not use.
func (k Kind) Reserved() bool {
	switch k {
	case Account, Summary, Senders, Cursor, Device, Entry, Head, Result, Rewrite, Mailbox, Receipt, Sender, Seen, Sent, Watermark, OutboxNumber, Outbox, Resume, Inbox:
		return true
	}
	return false
}

// Space is the key space of one shard: its number and version.
type Space struct {
	Shard   uint32
	Version uint32
}

// Prefix of every key of the space.
func (s Space) Prefix() []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, s.Shard), s.Version)
}

// User is the prefix of every row of the user; the shard's own where user is empty.
func (s Space) User(user string) []byte {
	return s.AppendUser(make([]byte, 0, 32+len(user)), user)
}

// AppendUser appends User to b.
func (s Space) AppendUser(b []byte, user string) []byte {
	b = binary.BigEndian.AppendUint32(b, s.Shard)
	b = binary.BigEndian.AppendUint32(b, s.Version)
	b = append(b, byte(len(user)))
	return append(b, user...)
}

// Key of one row.
func (s Space) Key(user string, kind Kind, suffix ...byte) []byte {
	b := append(s.User(user), byte(kind))
	return append(b, suffix...)
}

// Split takes a key apart.
func Split(key []byte) (space Space, user string, kind Kind, suffix []byte, err error) {
	if len(key) < 10 || len(key) < 10+int(key[8]) {
		return Space{}, "", 0, nil, fmt.Errorf("mailbox: key of %d bytes is too short", len(key))
	}
	space = Space{Shard: binary.BigEndian.Uint32(key), Version: binary.BigEndian.Uint32(key[4:])}
	n := 9 + int(key[8])
	return space, string(key[9:n]), Kind(key[n]), key[n+1:], nil
}

// Part is the length of the part that a key shares with all rows of its user,
// or 0 for the beginning of a key that ends before that.
func Part(key []byte) int {
	if len(key) < 9 || len(key) < 9+int(key[8]) {
		return 0
	}
	return 9 + int(key[8])
}

// U32 and U64 are numbers as suffixes.
func U32(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }

// U64 is a 64-bit number as a suffix.
func U64(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// Peer is the suffix, or its beginning, of a row that belongs to a peer.
func Peer(peer string) []byte {
	b := make([]byte, 0, len(peer)+6)
	return append(append(b, byte(len(peer))), peer...)
}

// SplitPeer takes the peer off a suffix.
func SplitPeer(suffix []byte) (peer string, rest []byte, err error) {
	if len(suffix) == 0 || len(suffix) < 1+int(suffix[0]) {
		return "", nil, fmt.Errorf("mailbox: suffix of %d bytes has no peer", len(suffix))
	}
	n := 1 + int(suffix[0])
	return string(suffix[1:n]), suffix[n:], nil
}

// SenderSuffix of a sending device of a peer.
func SenderSuffix(peer string, device uint32) []byte {
	return binary.BigEndian.AppendUint32(Peer(peer), device)
}

// ParkedSuffix of a step that waits for a quarantined actor. SplitPeer takes the actor off it.
func ParkedSuffix(actor string, number uint64) []byte {
	return binary.BigEndian.AppendUint64(Peer(actor), number)
}

// ResultSuffix of a row with results.
func ResultSuffix(peer string, device uint32, row byte) []byte {
	return append(SenderSuffix(peer, device), row)
}

// ReceiptSuffix of the receipt by a user in the conversation with a peer.
func ReceiptSuffix(peer, by string) []byte {
	b := make([]byte, 0, 1+len(peer)+len(by))
	return append(append(append(b, byte(len(peer))), peer...), by...)
}
