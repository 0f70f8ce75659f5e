//go:build mutant_lostfanout

package group

// mutantLostFanout is a deliberate bug: a loaded group takes its fan-out for complete.
const mutantLostFanout = true
