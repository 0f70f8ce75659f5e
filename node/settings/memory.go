package settings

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
	c := &e.Config.Node
	fit(e, "row-cache", &c.RowCache, limit)
	fit(e, "checkpoint-memory", &c.CheckpointBytes, limit)
	fit(e, "unread-memory", &c.Conns.Unread, limit)
	fit(e, "unfinished-memory", &c.Conns.Unfinished, limit)
}

func fit[T int | int64](e *Effective, name string, bytes *T, limit int64) {
	const leastMiB = 4 // which each of these settings accepts
	if _, given := e.from[name]; !given {
		mib := int64(*bytes>>20) * limit / roomyMemory
		*bytes, e.fitted[name] = T(max(mib, leastMiB)<<20), true
	}
}
