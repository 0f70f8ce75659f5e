package media

import (
	"context"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"sync"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/tus"
	"github.com/rookery-im/rookery/persistence/files"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// checkpointBytes is how much of a long request a crash can lose.
const checkpointBytes = 4 << 20

// uploader is an account. A later owner of the name has another number.
type uploader struct {
	Owner   string `json:"owner"`
	Account uint64 `json:"account"`
}

// resumableRecord is what the disk says about a resumable upload.
type resumableRecord struct {
	uploader
	tus.State
	Type        string `json:"type"`
	Name        string `json:"name"`
	ContentType string `json:"contentType"`
	// Checksum is the CRC-32 of the bytes before Offset.
	Checksum uint32 `json:"checksum"`
}

// resumable is an upload that this node keeps.
type resumable struct {
	// Immutable.
	all  *resumables
	id   string
	disk files.Partial

	// mu is never held while waiting for a client, so a later request can displace a hung one.
	mu     sync.Mutex
	record resumableRecord // as last saved
	writer *appender       // of the request that may write, or nil
	gone   bool
}

// appender is one request's unsynced progress.
type appender struct {
	file     *files.File
	size     int64
	checksum uint32
}

// serve does one request. Only an Append has a body.
func (u *resumable) serve(q tus.Request, body io.Reader) (tus.State, *nodepb.Fault) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.gone || u.record.uploader != (uploader{q.Owner, q.Account}) || u.expired() {
		return tus.State{}, tus.NotFound()
	}
	if q.Action == tus.Terminate {
		return tus.State{}, u.all.service.diskFault(u.remove())
	}
	// Describe displaces too, or else the offset that it reports would not hold.
	if f := u.settle(); f != nil {
		return tus.State{}, f
	}
	if q.Action == tus.Append {
		if f := u.append(q, body); f != nil {
			return tus.State{}, f
		}
	}
	if u.record.Offset < u.record.Length || u.record.Media != "" {
		return u.record.State, nil
	}
	f := u.finish()
	state := u.record.State
	state.JustStored = f == nil
	return state, f
}

func (u *resumable) expired() bool {
	return u.writer == nil && !u.all.service.cfg.Now().Before(u.record.Expires)
}

// save stores a record, and restarts the upload's lifetime.
func (u *resumable) save(record resumableRecord) error {
	cfg := &u.all.service.cfg
	record.Expires = cfg.Now().Add(cfg.ResumeWithin())
	data, err := json.Marshal(record)
	if err == nil {
		err = u.disk.Save(data)
	}
	if err == nil {
		u.record = record
	}
	return err
}

// checkpoint makes the writer's progress durable.
func (u *resumable) checkpoint() error {
	if u.writer == nil || u.writer.size == u.record.Offset {
		return nil
	}
	if err := u.writer.file.Sync(); err != nil {
		return err
	}
	record := u.record
	record.Offset, record.Checksum = u.writer.size, u.writer.checksum
	return u.save(record)
}

// dropWriter ends the writer. What it wrote since the last checkpoint does not count.
func (u *resumable) dropWriter() {
	if u.writer != nil {
		_ = u.writer.file.Close() // checkpoint has synced what counts
		u.writer = nil
	}
}

// settle keeps what the writer has written, and ends it.
func (u *resumable) settle() *nodepb.Fault {
	defer u.dropWriter()
	return u.all.service.diskFault(u.checkpoint())
}

// append keeps as much of the body as arrives. It releases mu while it reads.
func (u *resumable) append(q tus.Request, body io.Reader) *nodepb.Fault {
	service, length := u.all.service, u.record.Length
	switch {
	case q.Offset != u.record.Offset:
		return fault.New(fault.FailedPrecondition, "", "Upload-Offset: is %d, but the upload is at %d", q.Offset, u.record.Offset)
	case q.Size > length-q.Offset:
		return tus.TooLong(length)
	case q.Offset == length:
		return nil
	}
	file, err := u.disk.Open(q.Offset)
	if err != nil {
		return service.diskFault(err)
	}
	w := &appender{file: file, size: q.Offset, checksum: u.record.Checksum}
	u.writer = w
	for buf := make([]byte, files.BlockSize); ; {
		u.mu.Unlock()
		n, readErr := body.Read(buf)
		u.mu.Lock()
		if u.writer != w {
			return fault.New(fault.FailedPrecondition, "", "upload: a later request has taken over; ask for the offset with HEAD")
		}
		if int64(n) > length-w.size {
			u.dropWriter()
			return tus.TooLong(length)
		}
		if err := u.write(buf[:n]); err != nil {
			u.dropWriter() // after a failed sync, another would not report the lost pages
			return service.diskFault(err)
		}
		if readErr == nil {
			continue
		}
		if f := u.settle(); f != nil || readErr == io.EOF { // a wrapped EOF means that the body was cut short
			return f
		}
		return fault.New(fault.InvalidArgument, "", "body: could not be read to its end")
	}
}

func (u *resumable) write(p []byte) error {
	w := u.writer
	if err := u.all.service.cfg.Dir.CheckSpace(int64(len(p))); err != nil {
		return err
	}
	if err := w.file.Append(p, w.size); err != nil {
		return err
	}
	w.size, w.checksum = w.size+int64(len(p)), crc32.Update(w.checksum, crc32.IEEETable, p)
	if w.size-u.record.Offset >= checkpointBytes && w.size < u.record.Length {
		return u.checkpoint()
	}
	return nil
}

// finish stores the complete file, even if the client has gone. After a fault the next request
// tries again.
func (u *resumable) finish() *nodepb.Fault {
	service, record := u.all.service, u.record
	file, err := u.disk.Open(record.Length)
	if err != nil {
		return service.diskFault(err)
	}
	defer file.Close()
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, io.NewSectionReader(file, 0, record.Length)); err != nil {
		return service.diskFault(err)
	}
	if sum.Sum32() != record.Checksum {
		service.cfg.Log.Warn("deleting a damaged upload", "err", errors.Join(files.ErrDamaged, u.remove()))
		return fault.New(fault.NotFound, "", "upload: was damaged on the server's disk; upload the file again")
	}
	row := &storepb.MediaRow{Owner: record.Owner, Account: record.Account, Type: record.Type, Name: record.Name, ContentType: record.ContentType}
	view, f := service.Upload(u.all.ctx, row, io.NewSectionReader(file, 0, record.Length))
	if f != nil {
		return f
	}
	record.Media = view.GetId()
	if err := u.save(record); err != nil {
		_ = service.Delete(context.WithoutCancel(u.all.ctx), record.Media, record.Owner, record.Account) // or else the id expires
		return service.diskFault(err)
	}
	u.all.count(record, -1)
	_ = u.disk.RemoveBytes() // or else they go with the record
	return nil
}

func (u *resumable) remove() error {
	u.dropWriter()
	if err := u.disk.Remove(); err != nil {
		return err
	}
	u.gone = true
	u.all.byID.Delete(u.id)
	if u.record.Media == "" {
		u.all.count(u.record, -1)
	}
	return nil
}
