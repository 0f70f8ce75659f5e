package status

import (
	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Media is the status of one node's media files.
type Media struct {
	Files uint64 `json:"files"`
	Bytes uint64 `json:"bytes"`
	// Missing files belong on the node, and it could not fetch them.
	Missing uint64 `json:"missing"`
	// UnderReplicated files are on the node, but not on every node where they belong.
	UnderReplicated uint64 `json:"underReplicated"`
	// Checked is false until the node has swept its files since the cluster last changed.
	Checked bool `json:"checked"`
}

func mediaOf(v *control.View, r *controlpb.MediaReport) *Media {
	if r == nil {
		return nil
	}
	return &Media{Files: r.GetFiles(), Bytes: r.GetBytes(), Missing: r.GetMissing(), UnderReplicated: r.GetUnderReplicated(), Checked: r.GetView() >= v.Version}
}

// Replicated reports whether all of the node's files, if it has any, are where they belong.
func (m *Media) Replicated() bool {
	return m == nil || m.Checked && m.Missing == 0 && m.UnderReplicated == 0
}
