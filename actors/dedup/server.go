package dedup

import (
	"hash/crc32"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// All sends of the server API come from device 0. They are stored under device numbers of their
// own: serverBit, then the sender's generation, which keeps the owners of a name apart, and then
// one of limits.ServerWindows. A backend has no limit on sends in flight, so one window would be
// too short for its retries. The sends have no sequence, so their ids can choose the window.
const serverBit = 1 << 31

// Of finds or adds the device that a send comes from. The pointer is valid until the next call.
func (s *Sender) Of(m *nodepb.Send) *Device { return s.Device(deviceOf(m)) }

// Has reports whether Of would add no device.
func (s *Sender) Has(m *nodepb.Send) bool {
	number := deviceOf(m)
	for i := range s.devices {
		if s.devices[i].number == number {
			return true
		}
	}
	return false
}

func deviceOf(m *nodepb.Send) uint32 {
	o := m.GetOrigin()
	if o.GetDevice() == 0 {
		return serverBit | o.GetGeneration()*limits.ServerWindows | crc32.ChecksumIEEE(m.GetId())%limits.ServerWindows
	}
	return o.GetDevice()
}

// predates reports whether the device belongs to an owner of the name before this generation.
func (d *Device) predates(generation uint32) bool {
	if d.number&serverBit != 0 {
		// After a restore only the low bits of a generation fit. No stored one is later than this.
		return d.number/limits.ServerWindows != (serverBit|generation*limits.ServerWindows)/limits.ServerWindows
	}
	return d.number <= generation
}
