package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/node/settings"
)

// mediaBucket holds the bucket of media-store, or nil.
type mediaBucket struct {
	atomic.Pointer[media.Bucket]
	failure atomic.Pointer[status.Problem] // while the bucket does not answer
}

// build replaces the bucket. Without one, files go to the data nodes, which move them there when they can.
func (b *mediaBucket) build(c *settings.InForce) (err error) {
	var next *media.Bucket
	if c.Media.S3.URL != "" && !c.Lacks.Stops("media-store") {
		next, err = c.OpenBucket()
	}
	if last := b.Swap(next); last != nil {
		last.Close()
	}
	return err
}

// watch tries a bucket that is new or has failed until it answers, and reports it meanwhile.
func (b *mediaBucket) watch(ctx context.Context, live *settings.Live) {
	var working *media.Bucket
	for wait := time.Duration(0); pause(ctx, wait); wait = retryMissingEvery {
		c := live.Load()
		bucket := b.inForce(c)
		var err error
		if bucket != nil && (bucket != working || bucket.Doubted()) {
			err = settings.Blame(c.DescribeBucket(), bucket.Check(ctx))
		}
		if err == nil || ctx.Err() != nil {
			working = bucket
			b.failure.Store(nil)
			continue
		}

		problem := &status.Problem{Kind: "media-store", Cause: fmt.Sprintf("it cannot use its bucket (%v)", err), Next: "Fix that error; the node keeps retrying."}
		if b.failure.Swap(problem) == nil {
			c.Log.Warn("cannot reach the bucket; media is unavailable until it responds", "err", err)
		}
	}
}

// inForce returns no bucket before the first view, which may tell of a drill.
func (b *mediaBucket) inForce(c *settings.InForce) *media.Bucket {
	if !c.HasView || c.Stored.GetDrill() {
		return nil
	}
	return b.Load()
}
