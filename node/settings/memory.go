package settings

import "slices"

// roomyMemory is the memory size that the default settings assume. When full, the caches and buffers use about a third
// of that memory.
const roomyMemory = 2 << 30

// FitMemory tells the node its memory limit. If the limit is below roomyMemory, FitMemory also scales down the default
// sizes of the caches and buffers. It does not change sizes that the operator has set.
func (e *Effective) FitMemory(limit int64) {
	e.Config.Memory = limit
	if limit >= roomyMemory {
		return
	}
	e.fitted = map[string]bool{}
	const leastMiB = 4 // which each of these settings accepts
	for _, s := range Settings() {
		if _, given := e.from[s.Name]; s.fitsMemory() && !given {
			bytes := s.value(&e.Config)
			mib := (bytes.Int() >> 20) * limit / roomyMemory
			bytes.SetInt(max(mib, leastMiB) << 20)
			e.fitted[s.Name] = true
		}
	}
}

// fitsMemory reports whether s is one of the settings whose default FitMemory scales down.
func (s Setting) fitsMemory() bool {
	return slices.Contains([]string{"row-cache", "checkpoint-memory", "unread-memory", "unfinished-memory"}, s.Name)
}
