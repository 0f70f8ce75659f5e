package user

// A user keeps its place in a group that it has left until the mailbox has the group's last entry. The history
// of a closed group has every entry too, so the mailbox need not wait for the entries if no device would get them,
// or if the mailbox is full and the place is needed.

// skipClosed takes a closed group off the list, and its entries up to the last out of the mailbox.
// The watermark stays, so that an export finds the group.
func (f memberships) skipClosed(id string, last uint64, why dropReason) {
	c := f.u.convs.get(id)
	if len(c.group.refs) > 0 {
		f.u.summary.open()
		f.u.index.dropWhere(why, func(it item) bool { return it.group && it.peer == id })
	}
	c.lastOrder = max(c.lastOrder, last)
	f.u.inbox.markChanged(c)
	f.delete(id)
}

// freeClosedPlace frees the place of one closed group, if the list has any.
func (f memberships) freeClosedPlace() {
	for _, id := range f.ids() {
		if m := f.rows.Get(id); m.GetClosed() {
			f.skipClosed(id, m.GetUntil(), dropQuota)
			return
		}
	}
}
