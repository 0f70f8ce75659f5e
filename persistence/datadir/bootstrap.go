package datadir

import (
	"fmt"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/domain/feature"
)

const ballotName = "ballot"

// Ballot returns what SetBallot last stored, or nil.
func (d *Dir) Ballot() ([]byte, error) { return d.read(ballotName) }

// SetBallot stores the node's vote for the creator of its cluster, and waits for the disk.
func (d *Dir) SetBallot(ballot []byte) error { return replace(d.path, ballotName, ballot) }

// Elect turns a node that waits to join into the creator of a new cluster, for this
// start and all later ones. The directory is New again until Established, so that the
// next start completes an interrupted creation.
func (d *Dir) Elect() error {
	if d.Cluster() != "" {
		return fmt.Errorf("%w: %s already belongs to cluster %s", ErrOrigin, d.path, d.Cluster())
	}
	return d.change(func(id *identity) {
		id.Cluster, id.Origin, id.State, id.Prepared, id.Elected = uuid.NewString(), Creates, stateNew, true, true
		id.setLevel(feature.Newest)
	})
}
