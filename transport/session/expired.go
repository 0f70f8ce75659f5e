package session

import (
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// reread is set while a request is repeated because of frames.AnyExpired.
type reread bool

// needed reports whether to discard an answer and ask again. It never does so twice in a row.
func (r *reread) needed(now time.Time, entries []*storepb.Entry) bool {
	*r = !*r && reread(frames.AnyExpired(now, entries...))
	return bool(*r)
}
