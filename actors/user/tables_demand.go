package user

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// partialTables lists the tables that are not wholly in memory, each with the keys that
// have been read or written. The store may lag behind those keys, so none is read again.
type partialTables map[mailbox.Kind]map[string]bool

// probeTable finds out whether an onDemand table has rows. An empty one is complete,
// so a user without blocks or groups pays for no further read.
func (s *State) probeTable(l *loader, kind mailbox.Kind) {
	l.each(kind, nil, func(_, _ []byte) error {
		if s.partial == nil {
			s.partial = partialTables{}
		}
		s.partial[kind] = map[string]bool{}
		return actor.SkipRest
	})
}

// hasRead reports whether memory has the row, or knows that there is none.
func (s *State) hasRead(kind mailbox.Kind, key string) bool {
	known := s.partial[kind]
	return known == nil || known[key]
}

func (s *State) noteKey(kind mailbox.Kind, key string) {
	if known := s.partial[kind]; known != nil {
		known[key] = true
	}
}

// wholeTable returns a table that Prepare must have read whole.
func (s *State) wholeTable(kind mailbox.Kind) map[string][]byte {
	invariant.Check(s.partial[kind] == nil, "user: table %q was not read", rune(kind))
	return s.tables[kind]
}

// needRow reads one row, unless memory has it.
func (s *State) needRow(kind mailbox.Kind, key string, rows actor.Rows) error {
	if s.hasRead(kind, key) {
		return nil
	}
	value, ok, err := rows.Get(byte(kind), []byte(key))
	if err != nil {
		return fmt.Errorf("user: read a row of kind %q: %w", rune(kind), err)
	}
	if s.noteKey(kind, key); ok {
		s.cacheRow(kind, key, bytes.Clone(value))
	}
	return nil
}

// needTable reads the rows of a table that memory lacks.
func (s *State) needTable(kind mailbox.Kind, rows actor.Rows) error {
	known := s.partial[kind]
	if known == nil {
		return nil
	}
	err := rows.Scan(byte(kind), nil, nil, func(key, value []byte) error {
		if !known[string(key)] {
			s.cacheRow(kind, string(key), bytes.Clone(value))
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("user: read the rows of kind %q: %w", rune(kind), err)
	}
	delete(s.partial, kind)
	return nil
}

// needAllTables reads all rows of all features, for a request that may delete the account.
func (s *State) needAllTables(_ *nodepb.Ask, rows actor.Rows) error {
	for _, tb := range s.kind.tables {
		if err := s.needTable(tb.kind, rows); err != nil {
			return err
		}
	}
	return nil
}

// needPeerRow reads the membership of a group, or whether a user is blocked or a contact, and the mute.
func (s *State) needPeerRow(peer string, rows actor.Rows) error {
	if group.IsGroup(peer) {
		return errors.Join(s.needRow(membershipRow, peer, rows), s.needMute(peer, rows))
	}
	return errors.Join(s.needRow(blockRow, peer, rows), s.needRow(contactRow, peer, rows), s.needMute(peer, rows))
}

// prepareTables reads the rows that an input needs besides those of its conversations.
func (s *State) prepareTables(in actor.Input, rows actor.Rows) error {
	if len(s.partial) == 0 {
		return nil
	}
	if s.mayUnlink(in) {
		for _, tb := range s.kind.tables {
			if tb.perDevice || tb.kind == membershipRow {
				if err := s.needTable(tb.kind, rows); err != nil {
					return err
				}
			}
		}
	}
	switch m := in.(type) {
	case *nodepb.Typing:
		return s.needPeerRow(m.GetOrigin().GetUser(), rows)
	case *nodepb.Signal:
		return s.needPeerRow(m.GetOrigin().GetUser(), rows)
	case group.Typing:
		if err := s.needPeerRow(m.Group, rows); err != nil {
			return err
		}
		return s.needPeerRow(m.Typing.GetUser(), rows)
	case *nodepb.Ask:
		return s.prepareRequest(m, rows)
	}
	return nil
}

// mayUnlink reports whether an input may unlink a device, which deletes all of its rows and
// is told to the user's groups.
func (s *State) mayUnlink(in actor.Input) bool {
	switch m := in.(type) {
	case actor.Tick:
		return s.absent(m.Expiry) != nil
	case *nodepb.Ask:
		return m.GetUnlinkDevice() != nil || m.GetSetPassword() != nil || m.GetLinkDevice().GetReplaceOldest()
	}
	return false
}

func (s *State) prepareRequest(ask *nodepb.Ask, rows actor.Rows) (err error) {
	h := s.handlerOf(ask)
	for _, tb := range s.kind.tables {
		if !h.peerRowsOnly && !tb.explicit {
			err = errors.Join(err, s.needTable(tb.kind, rows))
		}
	}
	if ask.GetGeneration() != 0 { // for meet
		err = errors.Join(err, s.needPeerRow(ask.GetAsker(), rows))
	}
	if h.reads != nil {
		err = errors.Join(err, h.reads(s, ask, rows))
	}
	return err
}
