package grouplog

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/feature"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Release 0.9 cannot read Message.Lifetime, so the field is set only from level feature.Lifetimes on. Later releases
// must still decode the bytes that this release stores.
func TestLifetimeIsStoredFromItsLevelOn(t *testing.T) {
	timers := []*storepb.GroupTimer{{Seconds: 30, Time: 2}, {Time: 9}}
	m := &storepb.Message{Time: 5}
	if got := Lifetime(feature.Lifetimes-1, timers, m); got != nil {
		t.Errorf("below its level, the lifetime is %v", got)
	}

	var stored storepb.Message
	m.Lifetime = Lifetime(feature.Lifetimes, timers, m)
	if err := stored.UnmarshalVT([]byte("\x30\x05\xe2\x01\x04\x08\x1e\x10\x02")); err != nil || !proto.Equal(&stored, m) {
		t.Errorf("the stored message is %v, and a new one %v: %v", &stored, m, err)
	}
}
