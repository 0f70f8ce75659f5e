package dedup

import (
	"encoding/binary"
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Load reads the rows of one sending user, and returns the highest order that any
// of its devices was given.
func (s *Sender) Load(rows actor.Rows, user string) (lastOrder uint64, err error) {
	prefix := mailbox.Peer(user)
	err = rows.Scan(byte(mailbox.Sender), prefix, nil, func(k, v []byte) error {
		var row storepb.Sender
		if err := row.UnmarshalVT(v); err != nil {
			return err
		}
		if k = k[len(prefix):]; len(k) != 4 {
			return fmt.Errorf("damaged: suffix of %d bytes is no device", len(k))
		}
		d := s.Device(binary.BigEndian.Uint32(k))
		d.session, d.send, d.accepted, d.order = row.GetSession(), row.GetNumber(), row.GetAccepted(), row.GetOrder()
		lastOrder = max(lastOrder, row.GetOrder())
		return nil
	})
	if err != nil {
		return 0, err
	}
	// Each device's count of accepted sends says which results a row holds.
	return lastOrder, rows.Scan(byte(mailbox.Result), prefix, nil, func(k, v []byte) error { return s.loadResults(k[len(prefix):], v) })
}

func (s *Sender) loadResults(suffix, v []byte) error {
	var r storepb.Results
	if err := r.UnmarshalVT(v); err != nil {
		return err
	}
	if len(suffix) != 5 {
		return fmt.Errorf("damaged: results under a suffix of %d bytes", len(suffix))
	}
	d := s.Device(binary.BigEndian.Uint32(suffix))
	first, n := mailbox.ResultsAt(suffix[4], d.accepted)
	if n == 0 || len(r.GetIds()) != n*16 || len(r.GetOrders()) != n || len(r.GetTimes()) != n {
		return fmt.Errorf("damaged: row %d has %d bytes of ids, %d orders and %d times after %d sends",
			suffix[4], len(r.GetIds()), len(r.GetOrders()), len(r.GetTimes()), d.accepted)
	}
	var res Result
	for i := range n {
		res = Result{[16]byte(r.GetIds()[16*i:]), res.Order + r.GetOrders()[i], res.Time + r.GetTimes()[i]}
		if number := first + uint64(i); d.accepted-number < limits.IdempotencyWindow {
			d.keep(number, res)
		}
	}
	return nil
}
