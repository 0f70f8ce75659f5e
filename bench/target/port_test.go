package target

import "testing"

func TestNoAddressIsGivenTwice(t *testing.T) {
	given := map[string]bool{}
	for range 200 {
		var p Ports
		t.Cleanup(p.Release)
		address, err := p.Reserve()
		if err != nil || given[address] {
			t.Fatalf("after %d addresses, got %q, %v", len(given), address, err)
		}
		given[address] = true
	}
}
