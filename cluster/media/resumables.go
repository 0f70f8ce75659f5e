package media

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/tus"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// resumables are the resumable uploads that this node keeps.
type resumables struct {
	service *Service
	ctx     context.Context // ends at close
	byID    sync.Map        // to *resumable

	mu         sync.Mutex
	unfinished map[uploader]backlog
}

// backlog is the number and the declared size of an account's unfinished uploads.
type backlog struct{ uploads, bytes int64 }

// loadResumables reads the uploads of earlier runs. It deletes those that it cannot read.
func loadResumables(ctx context.Context, s *Service) *resumables {
	all := &resumables{service: s, ctx: ctx, unfinished: map[uploader]backlog{}}
	records, err := s.cfg.Dir.Partials()
	for id, data := range records {
		u := &resumable{all: all, id: id, disk: s.cfg.Dir.Partial(id)}
		if damage := json.Unmarshal(data, &u.record); damage != nil {
			err = errors.Join(err, damage, u.disk.Remove())
			continue
		}
		if all.byID.Store(id, u); u.record.Media == "" {
			all.count(u.record, 1)
		}
	}
	if err != nil {
		s.cfg.Log.Warn("some unfinished uploads cannot be resumed", "err", err)
	}
	return all
}

// count adds an upload to its account's backlog, or with a sign of -1 removes it.
func (all *resumables) count(record resumableRecord, sign int64) backlog {
	all.mu.Lock()
	defer all.mu.Unlock()
	b := all.unfinished[record.uploader]
	b.uploads, b.bytes = b.uploads+sign, b.bytes+sign*record.Length
	if all.unfinished[record.uploader] = b; b.uploads == 0 {
		delete(all.unfinished, record.uploader)
	}
	return b
}

// sweep deletes expired uploads periodically.
func (all *resumables) sweep() {
	for {
		all.byID.Range(func(_, value any) bool {
			if u := value.(*resumable); u.mu.TryLock() {
				defer u.mu.Unlock()
				if !u.gone && u.expired() {
					_ = all.service.diskFault(u.remove()) // it logs the error, and the next pass tries again
				}
			}
			return true
		})
		select {
		case <-all.ctx.Done():
			return
		case <-time.After(all.service.cfg.SweepEvery()):
		}
	}
}

// CreateResumable begins an upload of this length on this node. The row is as for Upload.
func (s *Service) CreateResumable(ctx context.Context, row *storepb.MediaRow, length int64, metadata string) (id string, state tus.State, f *nodepb.Fault) {
	if f := s.Admit(ctx, row, length); f != nil {
		return "", tus.State{}, f
	}
	record := resumableRecord{
		uploader: uploader{row.GetOwner(), row.GetAccount()}, State: tus.State{Length: length, Metadata: metadata},
		Type: row.GetType(), Name: row.GetName(), ContentType: row.GetContentType(),
	}
	id = tus.NewID(s.cfg.Node)
	u := &resumable{all: s.resumables, id: id, disk: s.cfg.Dir.Partial(id)}
	if f = s.admitBacklog(ctx, row, s.resumables.count(record, 1)); f == nil {
		f = s.diskFault(u.save(record))
	}
	if f != nil {
		s.resumables.count(record, -1)
		return "", tus.State{}, f
	}
	state = u.record.State
	s.resumables.byID.Store(id, u)
	return id, state, nil
}

// admitBacklog refuses unfinished uploads that are too many, or could not all be finished today.
func (s *Service) admitBacklog(ctx context.Context, row *storepb.MediaRow, b backlog) *nodepb.Fault {
	if b.uploads > limits.MediaUnfinished {
		return fault.New(fault.RateLimited, fault.ReasonUploadLimit, "you already have %d unfinished uploads; finish or delete one", limits.MediaUnfinished)
	}
	if b.uploads == 1 {
		return nil // Admit has checked it
	}
	f := s.Admit(ctx, row, b.bytes)
	if f.GetReason() == fault.ReasonMediaQuota {
		return fault.New(fault.RateLimited, fault.ReasonMediaQuota, "Upload-Length: together with your unfinished uploads, this upload exceeds today's quota; delete the uploads that you will not finish")
	}
	return f
}

// Resume does a request on the node that keeps the upload. It reads the body of an Append only
// until it returns, and keeps what has arrived even if the body then fails.
func (s *Service) Resume(q tus.Request, body io.Reader) (tus.State, *nodepb.Fault) {
	node := tus.NodeOf(q.ID)
	if node == s.cfg.Node {
		return s.resumables.serve(q, body)
	}
	if _, ok := s.cfg.View().Node(node); !ok {
		return tus.State{}, tus.NotFound()
	}
	result, err := s.forward(q, body)
	if err != nil {
		s.cfg.Log.Debug("cannot forward a request about an upload", "node", node, "err", err)
		return tus.State{}, fault.New(fault.Unavailable, "", "the node that stores this upload is not responding; try again, or start a new upload")
	}
	return result.State, result.Fault
}

func (all *resumables) serve(q tus.Request, body io.Reader) (tus.State, *nodepb.Fault) {
	u, ok := all.byID.Load(q.ID)
	if !ok {
		return tus.State{}, tus.NotFound()
	}
	return u.(*resumable).serve(q, body)
}
