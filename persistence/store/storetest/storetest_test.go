package storetest

import "testing"

// The reference store must itself meet the contract.
func TestMemoryConforms(t *testing.T) {
	Conform(t, func(Cleaner) Subject {
		m := new(Memory)
		return Subject{m, m}
	})
}
