package dedup

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A client that has left more answers unread than the window holds resends the oldest message
// first. That one is accepted again, and pushes the next out of the window just before it arrives.
// So where a resend may begin, the device saves the window as it is, and Find searches that too.
//
// Saved windows are only in memory. A resend begins after the crash that caused it, and keeps the
// actor awake while it lasts.

// savedWindows lets a resend outlast one more broken connection.
const savedWindows = 2

// window is a copy of Device.results.
type window [limits.IdempotencyWindow]Result

// saveWindow precedes the acceptance of a send. A device that makes rising ids saves none until it resends.
func (d *Device) saveWindow(m *nodepb.Send) {
	reconnected := d.reconnected
	d.reconnected = false

	const millisShift = 16 // from a rank to its milliseconds
	made, timeBased := MadeAt(m.GetId())
	switch {
	case d.accepted <= limits.IdempotencyWindow:
		// Nothing has been forgotten.
	case timeBased && made > d.highest>>millisShift:
		d.saved = nil // a client resends its outbox before any new message
	case reconnected, d.saved == nil && d.MayHaveForgotten(m): // REST has no session
		w := new(window)
		copy(w[:], d.results)
		d.saved = slices.Insert(d.saved[:min(len(d.saved), savedWindows-1)], 0, w)
	}
}

// findSaved is find for the saved windows.
func (d *Device) findSaved(id [16]byte) (r Result, place int) {
	for _, w := range d.saved {
		for i := range w {
			if w[i].ID == id && w[i].Order != 0 {
				return w[i], i
			}
		}
	}
	return Result{}, -1
}
