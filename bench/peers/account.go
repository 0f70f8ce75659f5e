package main

import (
	"github.com/rookery-im/rookery/bench/load/ledger"
	"github.com/rookery-im/rookery/bench/load/people"
)

// answers is how a sender learns that its message was accepted.
type answers uint8

const (
	byServer  answers = iota // an acknowledgement of the server
	byReceipt                // only the recipient's receipt
)

// message is a message that is not done yet.
type message struct {
	intended int64 // scheduled send time, ns
	state    messageState
	got      int32 // members of a group that have it
}

type messageState uint8

const (
	accepted messageState = 1 << iota
	refused
	delivered
	receipted
)

// chat is what one user sends. Its messages are numbered from 1.
type chat struct {
	messages []message // numbers from first on
	first    uint64
	highest  [people.Contacts]uint64 // highest number delivered to each recipient
	inFlight int                     // sent, and neither accepted nor refused
	undone   int                     // sent, not refused, and still missing an ack, a delivery or a receipt
}

// account tracks whether each message was accepted, delivered once and in order, and receipted
// once. Unlike Rookery's, a peer's receipts cover one message each, and its messages are ordered
// only by their numbers.
type account struct {
	answers    answers
	chats      []chat
	recipients uint64   // of each chat, who get its messages in turn
	members    []uint64 // of a group, without the sender: the highest number that each has
	tally      ledger.Tally
	open       int // messages that are not done
}

func newAccount(chats int, a answers) *account {
	acc := &account{answers: a, recipients: 1, chats: make([]chat, chats)}
	for i := range acc.chats {
		acc.chats[i].first = 1
	}
	return acc
}

// send opens a message and returns its number.
func (a *account) send(c int, intended int64) uint64 {
	ch := &a.chats[c]
	ch.messages = append(ch.messages, message{intended: intended})
	ch.inFlight++
	ch.undone++
	a.open++
	a.tally.Sent++
	return ch.first + uint64(len(ch.messages)) - 1
}

// find returns nil both for a message that is done and for one that was never sent; known tells
// them apart.
func (a *account) find(c int, number uint64) (m *message, known bool) {
	if c < 0 || c >= len(a.chats) || number == 0 {
		return nil, false
	}
	ch := &a.chats[c]
	if number < ch.first {
		return nil, true
	}
	if i := number - ch.first; i < uint64(len(ch.messages)) {
		return &ch.messages[i], true
	}
	return nil, false
}

// accept records the server's acknowledgement. It returns the scheduled send time, or false if this
// is not the first acknowledgement.
func (a *account) accept(c int, number uint64) (int64, bool) {
	m, known := a.find(c, number)
	switch {
	case !known:
		a.tally.Phantoms++
		return 0, false
	case m == nil || m.state&accepted != 0:
		a.tally.Duplicates++
		return 0, false
	case m.state&refused != 0:
		a.tally.Phantoms++
		return 0, false
	}
	at := m.intended
	a.tally.Accepted++
	a.chats[c].inFlight--
	a.enter(c, m, accepted)
	return at, true
}

// refuse records that the server definitely rejected a message.
func (a *account) refuse(c int, number uint64) {
	m, known := a.find(c, number)
	switch {
	case !known, m != nil && m.state&delivered != 0:
		a.tally.Phantoms++
		return
	case m == nil || m.state&(accepted|refused) != 0:
		a.tally.Duplicates++
		return
	}
	m.state |= refused
	a.tally.Refused++
	a.chats[c].inFlight--
	a.chats[c].undone--
	a.settle(c)
}

// deliver records that a message reached its recipient.
func (a *account) deliver(c int, number uint64) (int64, bool) {
	m, known := a.find(c, number)
	switch {
	case !known, m != nil && m.state&refused != 0:
		a.tally.Phantoms++
		return 0, false
	case m == nil || m.state&delivered != 0:
		a.tally.Duplicates++
		return 0, false
	}
	highest := &a.chats[c].highest[number%a.recipients]
	if number < *highest {
		a.tally.OutOfOrder++
	}
	*highest = max(*highest, number)
	at := m.intended
	a.tally.Delivered++
	a.enter(c, m, delivered)
	return at, true
}

// receipt records that the recipient's receipt reached the sender. If the server sends no
// acknowledgements, the receipt also marks the message accepted.
func (a *account) receipt(c int, number uint64) (int64, bool) {
	m, known := a.find(c, number)
	a.tally.Receipts++
	switch {
	case !known, m != nil && m.state&delivered == 0:
		a.tally.BadReceipts++
		return 0, false
	case m == nil || m.state&receipted != 0:
		a.tally.Duplicates++
		return 0, false
	}
	at, news := m.intended, receipted
	a.tally.Receipted++
	if a.answers == byReceipt {
		news |= accepted
		a.tally.Accepted++
		a.chats[c].inFlight--
	}
	a.enter(c, m, news)
	return at, true
}

// done is the state of a message that expects no further events.
const done = accepted | delivered | receipted

// enter adds a state that the message does not have yet.
func (a *account) enter(c int, m *message, s messageState) {
	m.state |= s
	if m.state&done == done {
		a.chats[c].undone--
	}
	a.settle(c)
}

// settle drops the finished messages at the front of a chat.
func (a *account) settle(c int) {
	ch := &a.chats[c]
	n := 0
	for n < len(ch.messages) && (ch.messages[n].state&done == done || ch.messages[n].state&refused != 0) {
		n++
	}
	a.open -= n
	ch.first += uint64(n)
	if n == len(ch.messages) {
		ch.messages = ch.messages[:0]
		return
	}
	ch.messages = ch.messages[n:]
}

// audit returns the tally, counting everything still outstanding as missing. Call it when no more
// events are expected.
func (a *account) audit() ledger.Tally {
	t := a.tally
	for i := range a.chats {
		for _, m := range a.chats[i].messages {
			switch {
			case m.state&refused != 0:
			case a.answers == byServer && m.state&accepted == 0:
				t.Unanswered++
			case m.state&delivered == 0:
				t.Missing += uint64(max(1, len(a.members)-int(m.got)))
			case m.state&receipted == 0:
				t.Unreceipted++
			}
		}
	}
	return t
}
