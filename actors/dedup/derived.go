package dedup

import (
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A bot derives the id of a reply from the message that it answers, as a UUID of version 8. A bot
// that is deployed without its store is a new device, and gets the messages that its earlier copy
// has answered but not acked. So a derived id is a duplicate also if another device has sent it.
//
// Such a bot leaves a device behind with each deployment. To bound the reads, only the devices
// that were linked shortly before or after the sending one count.

// deviceRange is a run of device numbers.
type deviceRange struct{ first, count uint32 }

// devicesSharing returns the devices whose windows may have the send's id, with the sending one.
func devicesSharing(m *nodepb.Send) deviceRange {
	const derivedVersion = 8
	number := deviceOf(m)
	if m.GetId()[6]>>4 != derivedVersion || number&serverBit != 0 {
		return deviceRange{number, 1}
	}
	earlier := min(number-1, limits.Devices)
	return deviceRange{number - earlier, earlier + 1 + limits.Devices}
}

// Find returns the result of an earlier send with the same id, and the device that has sent it, or
// nil. own is the sending device. It follows Read.
func (s *Sender) Find(own *Device, m *nodepb.Send) (Result, *Device) {
	if r, ok := own.Find(m); ok {
		return r, own
	}
	sharing := devicesSharing(m)
	if sharing.count == 1 {
		return Result{}, nil
	}
	for i := range s.devices {
		d := &s.devices[i]
		isSharing := d.number >= sharing.first && d.number < sharing.first+sharing.count
		if !isSharing || d.predates(m.GetOrigin().GetGeneration()) {
			continue
		}
		if r, ok := d.Find(m); ok {
			return r, d
		}
	}
	return Result{}, nil
}
