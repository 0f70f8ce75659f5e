package storepb

// Resolve returns a mailbox entry with the content of the group's log entry that it refers to.
func (x *Entry) Resolve(content *Entry) *Entry {
	return &Entry{Seq: x.GetSeq(), Skip: x.GetSkip(), Expires: x.GetExpires(), OwnTtl: x.GetOwnTtl(), Body: content.GetBody()}
}

// Contains reports whether a number is in the range.
func (x *Range) Contains(n uint64) bool { return x.GetFirst() <= n && n <= x.GetLast() }
