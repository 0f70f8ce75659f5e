package store

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// In Badger a value is followed by the CRC-32C of key and value (4 bytes, big
// endian).
const checksumBytes = crc32.Size

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// appendWithChecksum appends the value and its checksum to buf.
func appendWithChecksum(buf, key, value []byte) []byte {
	return binary.BigEndian.AppendUint32(append(buf, value...), checksum(key, value))
}

func (s *Store) verifyValue(key, stored []byte) ([]byte, error) {
	n := len(stored) - checksumBytes
	if n < 0 || binary.BigEndian.Uint32(stored[n:]) != checksum(key, stored[:n]) {
		s.cfg.Metrics.Damaged.Inc()
		return nil, fmt.Errorf("%w: checksum mismatch in the value of key %x (%d bytes) in %s. %s", ErrDamaged, key, len(stored), s.cfg.Dir, recoveryAdvice)
	}
	return stored[:n:n], nil
}
