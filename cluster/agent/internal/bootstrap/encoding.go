package bootstrap

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	gossippb "github.com/rookery-im/rookery/proto/rookery/gossip/v1"
)

const ballotVersion = 1

// Encode returns the ballot as it is stored and gossiped.
func (b Ballot) Encode() ([]byte, error) {
	return proto.Marshal(&gossippb.Ballot{Version: ballotVersion, Seq: b.Seq, Candidate: b.For.ID, CandidateName: b.For.Name, CandidateSeq: b.For.Seq})
}

// DecodeBallot is the inverse of Encode. It reads nil as no vote.
func DecodeBallot(data []byte) (Ballot, error) {
	if data == nil {
		return Ballot{}, nil
	}
	var p gossippb.Ballot
	if err := proto.Unmarshal(data, &p); err != nil {
		return Ballot{}, fmt.Errorf("bootstrap: damaged ballot: %w", err)
	}
	if p.GetVersion() != ballotVersion || p.GetCandidateSeq() == 0 {
		return Ballot{}, fmt.Errorf("bootstrap: the ballot is incomplete, or its version (%d) is not %d", p.GetVersion(), ballotVersion)
	}
	return Ballot{p.GetSeq(), Candidacy{p.GetCandidate(), p.GetCandidateName(), p.GetCandidateSeq()}}, nil
}
