// Package channel has what only a channel has: its subscribers, the gateways that follow its log, and
// its former subscribers.
//
// A channel is a group without branches. Its actor is that of a group, which keeps the log, the
// settings and the invitations, and decides what each role may do. The log holds posts and changes of
// the settings.
//
// A channel may have too many members for memory, so their rows are read one at a time
// (subscribers.go). A change of one takes no order, and is relayed to that user only. So is the removal
// of a post to a former subscriber (former.go, backlog.go). A deleted channel removes its members in
// steps (erasure.go).
//
//	channel <- ReadChannel ----  session   checks the membership, reads a page (page.go)
//	        <- FollowChannel --  gateway   waits for the next entries or removals (feed.go)
//
// Both requests state their position, so a gateway repeats them freely. A channel counts the members
// that have left, and remembers the latest in memory. If a gateway lacks one that is forgotten, its
// sessions must check their membership again.
//
// A channel does not know who waits for a post, so a timer ends a post's delivery, as a ttl does.
package channel
