package groups

import (
	"bytes"
	"testing"
)

// A client without an SDK may send a whole invitation token ("code/secret") instead of only the code.
func TestACodeIsFoundWithItsSecret(t *testing.T) {
	if !bytes.Equal(hashCode(" ABC/secret\n"), hashCode("abc")) || bytes.Equal(hashCode("abd/secret"), hashCode("abc")) {
		t.Error("a token does not stand for its code")
	}
}
