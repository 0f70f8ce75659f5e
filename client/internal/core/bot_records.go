package core

import (
	"maps"
	"slices"
	"time"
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
