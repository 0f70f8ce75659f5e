package datadir

// leasePrefix begins the name of a file with what the node knows of its lease on one place (package lease).
const leasePrefix = "lease-"

// Lease returns what SetLease last stored for a place, or nil.
func (d *Dir) Lease(place string) ([]byte, error) { return d.read(leasePrefix + place) }

// SetLease stores that, and waits for the disk.
func (d *Dir) SetLease(place string, memory []byte) error {
	return replace(d.path, leasePrefix+place, memory)
}
