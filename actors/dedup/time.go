package dedup

import (
	"fmt"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// LastTime returns the time of the last send that was accepted from any of the devices.
func (s *Sender) LastTime() (time uint64) {
	for i := range s.devices {
		if d := &s.devices[i]; d.accepted > 0 {
			time = max(time, d.results[slot(d.accepted)].Time)
		}
	}
	return time
}

// AcceptedFromRecovery reports whether an order is the last of a device, and was given by
// release 0.3 or later.
func (s *Sender) AcceptedFromRecovery(order uint64) bool {
	for i := range s.devices {
		if d := &s.devices[i]; d.order == order && d.ranked {
			return true
		}
	}
	return false
}

// ReadTime returns the time of a device's last send up to an order, or 0 if the window has
// none. accepted is from the device's Sender row. It usually reads one row.
func ReadTime(rows actor.Rows, user string, device uint32, accepted, order uint64) (time uint64, err error) {
	for n := accepted; n > 0 && accepted-n < limits.IdempotencyWindow && time == 0; n -= (n-1)%mailbox.ResultsInRow + 1 {
		value, _, err := rows.Get(byte(mailbox.Result), mailbox.ResultSuffix(user, device, mailbox.ResultRow(n)))
		if err != nil {
			return 0, err
		}
		var r storepb.Results
		if err := r.UnmarshalVT(value); err != nil {
			return 0, err
		}
		if len(r.GetOrders()) != len(r.GetTimes()) {
			return 0, fmt.Errorf("damaged: results with %d orders and %d times", len(r.GetOrders()), len(r.GetTimes()))
		}
		var at uint64
		for i, step := range r.GetOrders() {
			if at += step; at <= order {
				time += r.GetTimes()[i]
			}
		}
	}
	return time, nil
}
