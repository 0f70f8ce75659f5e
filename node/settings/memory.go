package settings

import "slices"

// roomyMemory is the memory for which the defaults are made. At their bounds, the caches and
// buffers take about a third of it.
const roomyMemory = 2 << 30

// FitMemory tells the node its memory limit. Below roomyMemory, it also lowers the defaults of the caches
// and buffers in proportion. It changes no value that was given.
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

// fitsMemory reports whether FitMemory lowers the setting's default.
func (s Setting) fitsMemory() bool {
	return slices.Contains([]string{"row-cache", "checkpoint-memory", "unread-memory", "unfinished-memory"}, s.Name)
}
