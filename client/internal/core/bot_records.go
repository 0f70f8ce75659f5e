package core

import (
	"maps"
	"slices"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// KeyBot begins the keys of the records that a bot keeps. The machine does not interpret them.
const KeyBot = "bot/"

// KeepForBot durably writes or deletes records of a bot.
type KeepForBot struct{ Records []Record }

func (KeepForBot) input() {}

// BotRecords returns the values of a bot's records by key.
func (m *Machine) BotRecords() map[string][]byte { return maps.Clone(m.inbox.botRecords) }

// TimeToLive returns how long the server lets a message wait, or 0 if no welcome has said that.
func (m *Machine) TimeToLive() time.Duration { return m.conn.timeToLive }

// excused returns how many queued messages do not count towards the outbox's limit. These are a bot's messages to full
// mailboxes, which would otherwise block its replies to everyone else. The bot queues no further messages for those
// mailboxes. excused returns 0 while the outbox is below its limit.
func (o *outbox) excused() (n int) {
	if !o.inbox.lending || o.undecided < o.env.cfg.QueueLimit {
		return 0
	}
	for _, l := range o.lanes {
		if l.full {
			n += len(l.list)
		}
	}
	return n
}

// IsMailboxFull reports whether messages to a conversation are blocked because the recipient's mailbox is full.
func (m *Machine) IsMailboxFull(c *clientpb.Conversation) bool {
	l := m.outbox.lanes[laneKey(c)]
	return l != nil && l.full && len(l.list) > 0
}

func (in *inbox) keepForBot(records []Record) {
	for _, r := range records {
		if in.botRecords[r.Key] = r.Value; r.Value == nil {
			delete(in.botRecords, r.Key)
			in.env.do(Write{Purge: true}) // the message may have been deleted, or have disappeared
		}
	}
	in.env.write(true, records...)
}

func (in *inbox) eraseBotRecords() {
	for _, key := range slices.Sorted(maps.Keys(in.botRecords)) {
		in.env.write(false, Record{Key: key})
	}
	clear(in.botRecords)
}
