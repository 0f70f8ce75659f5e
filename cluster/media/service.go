package media

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/lease"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/reread"
	"github.com/rookery-im/rookery/persistence/files"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Config configures a Service. Every field but Bucket, the leases, Backup, Actors, StoreTakedowns and Registry must be set, and any goroutine may
// call the functions.
type Config struct {
	// Node is this node's id.
	Node string
	Dir  *files.Dir
	// Bucket returns what keeps the files instead of Dir, or nil. It may change.
	Bucket func() *Bucket
	// DirLease and BucketLease say whether the node may delete files there.
	DirLease, BucketLease *lease.Lease

	// Ask sends a request to an actor. After an error the outcome is unknown.
	Ask func(context.Context, *nodepb.Ask) (*nodepb.Answer, error)
	// Records visits the confirmed ids in this node's replicas, which may be behind.
	Records func(ctx context.Context, visit func(*nodepb.MediaView)) error
	// View returns the latest view, or nil.
	View    func() *control.View
	ShardOf func(actor string) uint32
	// Tunnel connects to a node, which passes its end to Service.Tunneled. The node may send
	// readAhead bytes that have not been read.
	Tunnel func(ctx context.Context, node string, readAhead int32) (net.Conn, error)

	// Backup, if set, answers CallBackup, which shares the tunnels.
	Backup http.HandlerFunc
	// Actors, if set, answers CallActors, which shares them too.
	Actors http.Handler
	// StoreTakedowns, if set, writes the list of takedowns beside this node's scheduled backups. A
	// takedown calls it on every data node.
	StoreTakedowns func(context.Context)

	// ResumeWithin is how long a resumable upload is kept after its last change.
	ResumeWithin func() time.Duration

	SweepEvery func() time.Duration
	Now        func() time.Time
	Log        *slog.Logger
	Registry   prometheus.Registerer
}

// Service uploads, downloads and maintains media files on one node.
type Service struct {
	records    records
	replicas   *replicas
	sweeper    *sweeper
	resumables *resumables
	cfg        Config

	stop    context.CancelFunc
	running *sync.WaitGroup
}

// Start starts a Service, which the caller must close.
func Start(cfg Config) *Service {
	if cfg.Bucket == nil {
		cfg.Bucket = func() *Bucket { return nil }
	}

	ctx, stop := context.WithCancel(context.Background())
	s := &Service{cfg: cfg, records: records{cfg.Ask}, stop: stop, running: &sync.WaitGroup{}}
	s.sweeper = &sweeper{cfg: cfg, records: s.records, wake: make(chan struct{}, 1)}
	s.resumables = loadResumables(ctx, s)
	s.replicas = startReplicas(ctx, cfg, s.running, s.sweeper.soon, s.resumables)
	s.sweeper.replicas = s.replicas
	registerGauges(cfg.Registry, s.Report)
	s.running.Go(func() { s.sweeper.run(ctx) })
	s.running.Go(s.resumables.sweep)
	return s
}

// Close ends the transfers between nodes, and waits for them.
func (s *Service) Close() {
	s.stop()
	s.replicas.close()
	s.running.Wait()
}

// Tunneled serves a connection from another node.
func (s *Service) Tunneled(conn net.Conn) { s.replicas.peers.accept(conn) }

// CallActors returns the response of another node's Config.Actors to a path under /actors/. It fails
// with fs.ErrNotExist if that node does not know the path.
func (s *Service) CallActors(ctx context.Context, node, path string) (io.ReadCloser, error) {
	return s.replicas.peers.call(ctx, node, http.MethodGet, path, nil, 0)
}

// ViewChanged starts a sweep, because files may now belong on other nodes.
func (s *Service) ViewChanged() { s.sweeper.soon() }

// Report describes this node's files. It is nil if the node has none and lacks none.
func (s *Service) Report() *controlpb.MediaReport {
	count, bytes := s.cfg.Dir.Usage()
	last := s.sweeper.last.Load()
	if count == 0 && last.GetMissing() == 0 {
		return nil
	}
	return &controlpb.MediaReport{
		Files: uint64(count), Bytes: uint64(bytes), View: last.GetView(), Missing: last.GetMissing(), UnderReplicated: last.GetUnderReplicated(),
	}
}

// Admit refuses an upload that cannot succeed, before its body is read. The size is 0 if
// it is unknown.
func (s *Service) Admit(ctx context.Context, row *storepb.MediaRow, size int64) *nodepb.Fault {
	check := &nodepb.UploadsRequest_Check_{Check: &nodepb.UploadsRequest_Check{Size: uint64(size)}}
	if _, f := s.records.uploads(ctx, row.GetOwner(), &nodepb.UploadsRequest{Account: row.GetAccount(), Body: check}); f != nil {
		return f
	}
	return s.diskFault(s.cfg.Dir.CheckSpace(size))
}

// Upload stores the body under a new id. The row gives its owner, type, name and content type.
func (s *Service) Upload(ctx context.Context, row *storepb.MediaRow, body io.Reader) (*nodepb.MediaView, *nodepb.Fault) {
	spool, f := s.receive(body)
	if f != nil {
		return nil, f
	}
	file := spool.Describe()
	file.Name = ident.NewFileName(file.GetSha256())
	id := ident.NewMediaID(file.GetSha256())
	reserved, f := s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Reserve_{Reserve: &nodepb.FileRequest_Reserve{File: file, Row: row}}})
	if f != nil {
		spool.Close()
		return nil, f
	}
	name := reserved.GetFile().GetName()
	if f = s.diskFault(s.replicas.put(ctx, reserved.GetFile(), spool)); f == nil {
		_, f = s.records.uploads(ctx, row.GetOwner(), &nodepb.UploadsRequest{Account: row.GetAccount(), Body: &nodepb.UploadsRequest_Add_{
			Add: &nodepb.UploadsRequest_Add{Id: id, Size: file.GetSize(), Row: &storepb.UploadRow{Sha256: file.GetSha256(), Name: row.GetName()}},
		}})
	}
	if f == nil {
		f = s.records.checkOwner(ctx, row)
	}
	if f != nil {
		_ = s.delete(context.WithoutCancel(ctx), id, name, row.GetOwner(), row.GetAccount()) // or else the pending id expires
		return nil, f
	}
	view, f := s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Confirm_{Confirm: &nodepb.FileRequest_Confirm{}}})
	if f.GetCode() == string(fault.NotFound) {
		f = fault.New(fault.Unavailable, "", "storing the file took longer than %v; upload it again", limits.MediaPending)
	}
	return view, f
}

// receive spools a body that is not empty.
func (s *Service) receive(body io.Reader) (*files.Spool, *nodepb.Fault) {
	spool, err := s.cfg.Dir.NewSpool()
	if err != nil {
		return nil, s.diskFault(err)
	}
	var f *nodepb.Fault
	switch readErr, writeErr := spool.Fill(body); {
	case writeErr != nil:
		f = s.diskFault(writeErr)
	case readErr != nil:
		f = fault.New(fault.InvalidArgument, "", "body: could not be read to its end")
	case spool.Size() == 0:
		f = fault.New(fault.InvalidArgument, "", "body: the file is empty")
	default:
		return spool, nil
	}
	spool.Close()
	return nil, f
}

// diskFault turns an error of storage into the client's fault. Only the log gets the details.
func (s *Service) diskFault(err error) *nodepb.Fault {
	if err == nil {
		return nil
	}
	if !errors.Is(err, context.Canceled) {
		s.cfg.Log.Warn("cannot store a media file", "err", err)
	}
	if errors.Is(err, files.ErrNoSpace) {
		return fault.New(fault.Unavailable, fault.ReasonDiskFull, "the server has no disk space left for media")
	}
	if errors.Is(err, reread.ErrSilent) {
		return fault.New(fault.Unavailable, "", "the server's media disk is not responding; try again")
	}
	return fault.New(fault.Unavailable, "", "the file could not be stored durably; try again")
}

// Get returns the record of a valid id.
func (s *Service) Get(ctx context.Context, id string) (*nodepb.MediaView, *nodepb.Fault) {
	return s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Get_{Get: &nodepb.FileRequest_Get{}}})
}

// Open returns the checked bytes of a file. It reads nothing yet.
func (s *Service) Open(ctx context.Context, file *storepb.MediaFile) io.ReadSeekCloser {
	return files.NewReader(file, s.replicas.sources(ctx, file)...)
}

// Lost reports whether reading a file has failed for good, and not because a node or S3 is down.
func (*Service) Lost(err error) bool { return errors.Is(err, files.ErrLost) }

// Renew restarts the time to live of a valid id. A holder, which is a user or a group, keeps
// the id alive for as long as it is that holder's picture.
func (s *Service) Renew(ctx context.Context, id, holder string) (*nodepb.MediaView, *nodepb.Fault) {
	view, f := s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Renew_{Renew: &nodepb.FileRequest_Renew{Holder: holder}}})
	if f == nil {
		s.records.extend(ctx, view)
	}
	return view, f
}

// Hold keeps a valid id alive for as long as the user's vault lists it. The vault must begin to
// list it within the given time.
func (s *Service) Hold(ctx context.Context, id, user string, within time.Duration) (*nodepb.MediaView, *nodepb.Fault) {
	hold := &nodepb.FileRequest_Hold{User: user, Within: uint64(within.Milliseconds())}
	return s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Hold_{Hold: hold}})
}

// Delete removes a valid id of this owner, and the file if it has no other.
func (s *Service) Delete(ctx context.Context, id, owner string, account uint64) *nodepb.Fault {
	view, f := s.Get(ctx, id)
	if f != nil {
		return f
	}
	return s.delete(ctx, id, view.GetFile().GetName(), owner, account)
}

func (s *Service) delete(ctx context.Context, id, name, owner string, account uint64) *nodepb.Fault {
	left, f := s.records.file(ctx, &nodepb.FileRequest{Id: id, Body: &nodepb.FileRequest_Delete_{Delete: &nodepb.FileRequest_Delete{Owner: owner, Account: account}}})
	if f != nil {
		return f
	}
	if left.GetFile() == nil {
		s.replicas.forget(name)
	}
	// Find skips an id that stays listed.
	_, _ = s.records.uploads(ctx, owner, &nodepb.UploadsRequest{Account: account, Body: &nodepb.UploadsRequest_Remove_{Remove: &nodepb.UploadsRequest_Remove{Id: id}}})
	return nil
}

// Find returns a page of an owner's uploads, and the id after which the next page begins. That
// is empty at the end.
func (s *Service) Find(ctx context.Context, owner string, account uint64, q *nodepb.UploadsRequest_Find) (found []*nodepb.MediaView, next string, f *nodepb.Fault) {
	listed, f := s.records.uploads(ctx, owner, &nodepb.UploadsRequest{Account: account, Body: &nodepb.UploadsRequest_Find_{Find: q}})
	if f != nil {
		return nil, "", f
	}
	for _, id := range listed.GetIds() {
		view, f := s.Get(ctx, id)
		if f == nil {
			found = append(found, view)
		} else if f.GetCode() != string(fault.NotFound) {
			return nil, "", f
		}
		if !listed.GetEnd() {
			next = id
		}
	}
	return found, next, nil
}
