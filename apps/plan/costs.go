package plan

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// costs are those of one message or session, summed over its three replicas.
type costs struct {
	cpuSeconds, writtenBytes float64
	sessionBytes             float64 // in the process and the kernel
	rowBytes                 float64 // what one replica stores besides the payload
	sources                  []string
}

// One node's costs for the runs that builtIn has of three. They scale the result of a one-node benchmark.
const (
	singleCPUSeconds   = 35e-6
	singleWrittenBytes = 693
	maxResultBytes     = 16 << 20
)

func builtIn() costs {
	return costs{
		cpuSeconds: 71e-6, writtenBytes: 1655, sessionBytes: 1734 + 2987, rowBytes: 259,
		sources: []string{"built in: `rookery bench` pairs, idle and offline at commit eab6c55, on two virtual cores"},
	}
}

// read replaces the costs that the result of a benchmark has.
func (c *costs) read(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	var r struct {
		Scenario                                    string
		Valid                                       bool
		ServerCPUPerMillion, BytesWrittenPerMessage float64
		BytesPerSession, KernelBytesPerSession      float64
		Node                                        struct{ Set []string }
	}
	if err := json.NewDecoder(io.LimitReader(f, maxResultBytes)).Decode(&r); err != nil {
		return fmt.Errorf("%s is not what `rookery bench --json` writes: %w", path, err)
	}
	nodes := 1
	for _, set := range r.Node.Set {
		var n int
		if _, err := fmt.Sscanf(set, "%d nodes", &n); err == nil {
			nodes = n
		}
	}
	switch base := builtIn(); {
	case r.Scenario == "pairs" && r.ServerCPUPerMillion > 0:
		c.cpuSeconds = r.ServerCPUPerMillion / 1e6
		written := r.BytesWrittenPerMessage
		if nodes < replicas {
			c.cpuSeconds *= base.cpuSeconds / singleCPUSeconds
			written *= base.writtenBytes / singleWrittenBytes
		}
		if written > 0 {
			c.writtenBytes = written
		}
	case r.Scenario == "idle" && r.BytesPerSession > 0:
		c.sessionBytes = r.BytesPerSession + max(r.KernelBytesPerSession, 0)
	default:
		return errors.New(path + " has no costs: give the result of `rookery bench pairs` or `rookery bench idle`")
	}
	source := fmt.Sprintf("%s: %s, nodes: %d", filepath.Base(path), r.Scenario, nodes)
	if !r.Valid {
		source += " (the benchmark marked it as not valid)"
	}
	c.sources = append(c.sources, source)
	return nil
}
