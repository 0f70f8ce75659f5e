package core

import (
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// Kinds of rows, besides the log's (mailbox.Entry, Mailbox, Head) and those of package dedup.
const (
	GroupRow    mailbox.Kind = 'G' // group only; no suffix: GroupRow
	MemberRow   mailbox.Kind = 'M' // user: GroupMemberRow, or BranchMemberRow in a branch
	InviteRow   mailbox.Kind = 'I' // group only; hash of the code: GroupInviteRow
	FanoutRow   mailbox.Kind = 'F' // group only; no suffix: FanoutRow
	ChannelRow  mailbox.Kind = 'N' // channel only; no suffix: ChannelRow
	ProgressRow mailbox.Kind = 'R' // group only; no suffix: GroupProgress
	ExpiryRow   mailbox.Kind = 'X' // no suffix: LogExpiryRow
	BanRow      mailbox.Kind = '9' // group only; user: empty
	GapRow      mailbox.Kind = 'S' // first order 8: a Range that a restore has skipped

	// Only in a channel; see channel/former.go.
	FormerRow mailbox.Kind = 'L' // last and first readable order 8+8, user: the GroupEvent of its leaving
	NoticeRow mailbox.Kind = 'T' // order 8: the Entry of a post's removal
	OwedRow   mailbox.Kind = 'W' // order 8: BytesValue, the key of the next FormerRow to tell of it

	// Only in a channel; see channel/backlog.go.
	BacklogRow mailbox.Kind = 'Y' // ChannelRow.changes and last order 8+8: a GroupMemberRow; joined is the next order
)

// row is a pointer to a generated message of type T.
type row[T any] interface {
	*T
	UnmarshalVT(data []byte) error
}

// Scan decodes each row of a kind whose suffix has the prefix, from the suffix from on.
func Scan[T any, R row[T]](
	rows actor.Rows, kind mailbox.Kind, prefix, from []byte, fn func(suffix []byte, value R) error,
) error {
	return rows.Scan(byte(kind), prefix, from, func(suffix, data []byte) error {
		value := R(new(T))
		if err := value.UnmarshalVT(data); err != nil {
			return fmt.Errorf("row of kind %q: %w", rune(kind), err)
		}
		return fn(suffix, value)
	})
}

// Get decodes one row. It returns nil if there is none.
func Get[T any, R row[T]](rows actor.Rows, kind mailbox.Kind, suffix []byte) (R, error) {
	data, ok, err := rows.Get(byte(kind), suffix)
	if !ok || err != nil {
		return nil, err
	}
	value := R(new(T))
	if err := value.UnmarshalVT(data); err != nil {
		return nil, fmt.Errorf("row of kind %q: %w", rune(kind), err)
	}
	return value, nil
}

// Decode is Get into a value of the caller, which can then stay on the stack.
func Decode(rows actor.Rows, kind mailbox.Kind, suffix []byte, unmarshal func(data []byte) error) (found bool, err error) {
	data, ok, err := rows.Get(byte(kind), suffix)
	if !ok || err != nil {
		return false, err
	}
	if err := unmarshal(data); err != nil {
		return false, fmt.Errorf("row of kind %q: %w", rune(kind), err)
	}
	return true, nil
}

// AppendLatest appends to a bounded list, and drops the oldest items beyond the most that it may have.
func AppendLatest[T any](list []T, item T, most int) []T {
	return append(list[max(0, len(list)-most+1):], item)
}
