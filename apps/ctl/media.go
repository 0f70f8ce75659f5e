package ctl

import (
	"fmt"
	"io"
	"slices"

	"github.com/rookery-im/rookery/cluster/status"
)

// showMedia prints the nodes' media files, if there are any.
func showMedia(out io.Writer, s status.Cluster) {
	if !slices.ContainsFunc(s.Members, func(m status.Member) bool { return m.Media != nil }) {
		return
	}
	fmt.Fprintln(out)
	table(out, func(w io.Writer) {
		fmt.Fprintln(w, "NUMBER\tMEDIA FILES\tMIB\tMISSING\tUNDER-REPLICATED")
		for _, m := range s.Members {
			if f := m.Media; f != nil {
				fmt.Fprintf(w, "%d\t%d\t%.1f\t%d\t%d\n", m.Number, f.Files, float64(f.Bytes)/(1<<20), f.Missing, f.UnderReplicated)
			}
		}
	})
}
