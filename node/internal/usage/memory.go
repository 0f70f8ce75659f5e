package usage

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/metrics"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/observe"
)

// measureMemory breaks down the memory of the process by kind. It runs a garbage collection,
// because only a collection separates live objects from garbage and updates the heap profile.
func measureMemory() (_ observe.Breakdown, resident int64) {
	class := func(name string) int64 { return runtimeBytes("/memory/classes/" + name) }
	total, objects := class("total")-class("heap/released"), class("heap/objects")
	free, stacks := class("heap/free")+class("heap/unused"), class("heap/stacks")+class("os-stacks")
	resident, mapped := residentBytes()

	runtime.GC()
	live := min(objects, runtimeBytes("/gc/heap/live"))
	kinds := map[string]int64{
		"garbage": objects - live, "free heap": free, "goroutine stacks": stacks, "go runtime": total - objects - free - stacks,
		"mapped files": mapped, other: max(0, resident-mapped-total),
	}
	apportion(kinds, live, sampleHeap())
	return observe.BreakdownOf(kinds), resident
}

func runtimeBytes(name string) int64 {
	sample := []metrics.Sample{{Name: name + ":bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// residentBytes returns the resident set, and the part of it that maps files. Both are 0 except on Linux.
func residentBytes() (all, mapped int64) {
	text, _ := os.ReadFile("/proc/self/statm")
	var virtual int64
	_, _ = fmt.Sscan(string(text), &virtual, &all, &mapped)
	return all * int64(os.Getpagesize()), mapped * int64(os.Getpagesize())
}

// sampleHeap estimates the live bytes of each kind from the heap profile.
func sampleHeap() map[string]int64 {
	var records []runtime.MemProfileRecord
	n, complete := runtime.MemProfile(nil, false)
	for ; !complete; n, complete = runtime.MemProfile(records, false) {
		records = make([]runtime.MemProfileRecord, n+100)
	}

	kinds := map[string]int64{}
	for _, r := range records[:n] {
		// The profile samples an object with a probability that grows with the object's size.
		size := float64(r.InUseBytes()) / float64(max(1, r.InUseObjects()))
		if chance := -math.Expm1(-size / float64(runtime.MemProfileRate)); chance > 0 {
			kinds[kindOfAllocation(r.Stack())] += int64(float64(r.InUseBytes()) / chance)
		}
	}
	return kinds
}

// kindOfAllocation classifies an allocation by the innermost function in its stack that matches an entry of allocators.
func kindOfAllocation(stack []uintptr) string {
	frames := runtime.CallersFrames(stack)
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		function := strings.TrimPrefix(f.Function, "github.com/rookery-im/rookery/")
		for _, a := range allocators {
			if strings.HasPrefix(function, a.prefix) {
				return a.kind
			}
		}
	}
	return other
}

// allocators maps allocating functions to kinds of heap memory. The first matching prefix applies.
// Helpers such as slabs, trees and decoders are left out, so that their callers determine the kind.
var allocators = []struct{ prefix, kind string }{
	{"persistence/store.(*Cache)", "row cache"},
	{"persistence/store.(*excerpt)", "row cache"},
	{"persistence/store.(*Store).put", "overlay"},
	{"persistence/store.(*Store).Delete", "overlay"},
	{"persistence/store.(*Store).Thaw", "overlay"},
	{"persistence/store.(*Frozen)", "store buffers"},
	{"github.com/dgraph-io/", "store buffers"},
	{"persistence/raftlog", "raft log"},
	{"cluster/shard", "raft log"},
	{"go.etcd.io/raft", "raft log"},
	{"actors/", "actors"},
	{"transport/auth", "tokens and passwords"},
	{"transport/api", "http requests"},
	{"transport/admin", "http requests"},
	{"net/http.", "http requests"},
	{"transport/", "connections"},
	{"crypto/tls.", "connections"},
	{"outbound/", "webhooks and push"},
	{"cluster/media", "media transfers"},
	{"cluster/", "cluster"},
	{"google.golang.org/grpc", "cluster"},
	{"github.com/hashicorp/", "cluster"},
	{"runtime.doInit", "go runtime"},
	{"runtime.malg", "go runtime"},
	{"runtime.allocm", "go runtime"},
}
