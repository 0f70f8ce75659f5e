package media

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/persistence/files"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	repairWorkers = 4
	// repairQueue is how many names may wait. Further ones are dropped, and a sweep finds them again.
	repairQueue = 4096
)

// repairs brings this node's copies of single files in line with their records.
type repairs struct {
	replicas *replicas
	records  records
	queue    chan string
	done     *prometheus.CounterVec

	mu     sync.Mutex
	queued map[string]bool
	active map[string]chan struct{} // closed when the repair of that name ends
}

func newRepairs(r *replicas) *repairs {
	return &repairs{
		replicas: r, records: records{r.cfg.Ask}, queue: make(chan string, repairQueue), done: newRepairCounter(r.cfg.Registry),
		queued: map[string]bool{}, active: map[string]chan struct{}{},
	}
}

func (p *repairs) start(ctx context.Context) {
	for range repairWorkers {
		p.replicas.running.Go(func() {
			for {
				select {
				case <-ctx.Done():
					return
				case name := <-p.queue:
					if p.repair(ctx, name, true) != nil {
						p.replicas.sweep()
					}
				}
			}
		})
	}
}

// add queues a file for repair.
func (p *repairs) add(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.queued[name] && len(p.queue) < cap(p.queue) {
		p.queued[name] = true
		p.queue <- name
	}
}

// busy reports whether a file is being repaired, so that its copy may not be durable yet.
func (p *repairs) busy(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.active[name] != nil
}

// lock waits until no other repair of the name is running.
func (p *repairs) lock(name string) (unlock func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.active[name] != nil {
		other := p.active[name]
		p.mu.Unlock()
		<-other
		p.mu.Lock()
	}
	delete(p.queued, name)
	ended := make(chan struct{})
	p.active[name] = ended
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.active, name)
		close(ended)
	}
}

// repair deletes a file without a record, and fetches one that belongs here and is absent or
// damaged. Unless verify is set, the right size counts as intact. With a bucket, it moves the file there.
func (p *repairs) repair(ctx context.Context, name string, verify bool) error {
	defer p.lock(name)()
	r := p.replicas
	file, err := p.records.describe(ctx, name)
	size, stored := r.cfg.Dir.Size(name)
	switch bucket := r.cfg.Bucket(); {
	case err != nil:
		return fmt.Errorf("ask for the record of %s: %w", name, err)
	case file == nil:
		return p.removeUnused(ctx, bucket, name, stored)
	case bucket != nil && stored:
		return p.move(ctx, bucket, file)
	case bucket != nil || !r.belongsHere(name):
		return nil
	case !stored:
		return p.fetch(ctx, file, repairMissing)
	case uint64(size) == file.GetSize() && (!verify || p.intact(file)):
		return nil
	}
	r.cfg.Log.Warn("a media file is damaged; fetching it from another node", "file", name)
	if err = p.fetch(ctx, file, repairDamaged); err != nil {
		r.cfg.Log.Error("cannot repair a damaged media file", "file", name, "err", err)
	}
	return err
}

func (p *repairs) removeUnused(ctx context.Context, bucket *Bucket, name string, stored bool) (err error) {
	cfg := &p.replicas.cfg
	if stored {
		err = unlessShared(ctx, cfg.DirLease, func() error {
			p.done.WithLabelValues(repairUnused).Inc()
			return cfg.Dir.Remove(name)
		})
	}
	if err != nil || bucket == nil {
		return err
	}
	return unlessShared(ctx, cfg.BucketLease, func() error { return bucket.remove(ctx, cfg.View().Cluster, name) })
}

func (p *repairs) intact(file *storepb.MediaFile) bool {
	content := files.NewReader(file, p.replicas.local(file.GetName(), nil))
	defer content.Close() //nolint:errcheck // it cannot fail
	_, err := io.Copy(io.Discard, content)
	return err == nil
}

// fetch stores a new copy, taking each block from any node that has it intact, this one included.
func (p *repairs) fetch(ctx context.Context, file *storepb.MediaFile, cause string) error {
	r := p.replicas
	if err := r.cfg.Dir.CheckSpace(int64(file.GetSize())); err != nil {
		return err
	}
	spool, err := r.cfg.Dir.NewSpool()
	if err != nil {
		return err
	}
	defer spool.Close()
	sources := r.sources(ctx, file)
	for i := range sources {
		sources[i].Failed = nil // or nodes without an intact copy would keep asking each other
	}
	content := files.NewReader(file, sources...)
	defer content.Close() //nolint:errcheck // it cannot fail
	if err := errors.Join(spool.Fill(content)); err != nil {
		return fmt.Errorf("fetch %s: %w", file.GetName(), err)
	}
	if !bytes.Equal(spool.Describe().GetSha256(), file.GetSha256()) {
		return fmt.Errorf("fetch %s: %w", file.GetName(), files.ErrDamaged)
	}
	if err := r.store(file.GetName(), spool); err != nil {
		return err
	}
	p.done.WithLabelValues(cause).Inc()
	return nil
}
