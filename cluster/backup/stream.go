package backup

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/ident"
)

// A record is its kind (1 byte), the length of its body (4), the body, and a CRC-32C of all
// that (4). Numbers are big endian.
const (
	kindHeader  = 'H' // Header, in JSON; always first
	kindRows    = 'R' // Raft group (4), then keys and values, each after its length as a varint; or empty, as a heartbeat
	kindShard   = 'S' // empty: a shard's rows are complete
	kindData    = 'D' // the next bytes of a file
	kindFile    = 'F' // the name of the file that the data since the last name make up
	kindDeleted = 'X' // the same, but the file was deleted meanwhile
	kindMissing = 'M' // the same, but no intact copy could be read
	kindEnd     = 'E' // empty
	kindError   = '!' // why the sender gives up; never stored
	kindLeads   = 'L' // between nodes: the groups that follow, in JSON
	kindWait    = 'W' // between nodes: the checkpoint is still running
)

const (
	chunkBytes = 256 << 10
	maxRecord  = 4 << 20 // more than a chunk and the largest row
)

// ErrDamaged means that a backup is not as it was written.
var ErrDamaged = errors.New("the backup is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Header describes the cluster that a backup is of.
type Header struct {
	Cluster string        `json:"cluster"`
	Shards  uint32        `json:"shards"`
	Level   feature.Level `json:"level"`
	// Started is the time before which every acknowledged write is in the backup.
	Started time.Time `json:"started"`
	// LastRun takes the place of Started if the data comes from the directories of stopped nodes.
	LastRun time.Time `json:"-"`
}

// Summary counts what a stream has held so far.
type Summary struct {
	Header
	ShardsDone   int   `json:"-"`
	Rows         int64 `json:"rows"`
	Files        int64 `json:"files"`
	MissingFiles int64 `json:"missingFiles"`
	Bytes        int64 `json:"bytes"`
}

func (s Summary) String() string {
	return fmt.Sprintf("%d of %d shards, %d rows, %d media files, %.1f MiB", s.ShardsDone, s.Shards, s.Rows, s.Files, float64(s.Bytes)/(1<<20))
}

// Sink takes the content of a backup. Slices are valid during the call only.
type Sink interface {
	Begin(Header) error
	// Row takes a row of a Raft group. Its key lacks the key space.
	Row(group uint32, key, value []byte) error
	// Write takes the next bytes of a file.
	io.Writer
	// EndFile names that file. Unless it is whole, the backup lacks it.
	EndFile(name string, whole bool) error
}

// Discard is a Sink that keeps nothing.
type Discard struct{}

func (Discard) Begin(Header) error               { return nil }
func (Discard) Row(uint32, []byte, []byte) error { return nil }
func (Discard) Write(p []byte) (int, error)      { return len(p), nil }
func (Discard) EndFile(string, bool) error       { return nil }

func writeRecord(w io.Writer, kind byte, body []byte) error {
	b := binary.BigEndian.AppendUint32(append(make([]byte, 0, len(body)+9), kind), uint32(len(body)))
	b = append(b, body...)
	_, err := w.Write(binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)))
	return err
}

func writeJSON(w io.Writer, kind byte, v any) error {
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return writeRecord(w, kind, body)
}

func readRecord(r io.Reader) (kind byte, body []byte, err error) {
	b := make([]byte, 5)
	if _, err = io.ReadFull(r, b); err == nil {
		size := binary.BigEndian.Uint32(b[1:])
		if size > maxRecord {
			return 0, nil, fmt.Errorf("%w: a record has %d bytes", ErrDamaged, size)
		}
		b = append(b, make([]byte, size+4)...)
		_, err = io.ReadFull(r, b[5:])
	}
	switch end := len(b) - 4; {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return 0, nil, errors.New("the data ends too early")
	case err != nil:
		return 0, nil, err
	case crc32.Checksum(b[:end], castagnoli) != binary.BigEndian.Uint32(b[end:]):
		return 0, nil, fmt.Errorf("%w: a record has a wrong checksum", ErrDamaged)
	case b[0] == kindError:
		return 0, nil, errors.New(string(b[5:end]))
	default:
		return b[0], b[5:end], nil
	}
}

// eachRow decodes the body of a kindRows record.
func eachRow(body []byte, visit func(group uint32, key, value []byte) error) error {
	for rest := body[min(4, len(body)):]; len(rest) > 0; {
		key, n := protowire.ConsumeBytes(rest)
		value, m := protowire.ConsumeBytes(rest[max(0, n):])
		if n < 0 || m < 0 {
			return fmt.Errorf("%w: a row is cut short", ErrDamaged)
		}
		if err := visit(binary.BigEndian.Uint32(body), key, value); err != nil {
			return err
		}
		rest = rest[n+m:]
	}
	return nil
}

// Read passes a stream to a sink, and writes a line of progress each second. Without an error the
// stream was complete.
func Read(r io.Reader, to Sink, progress io.Writer) (s Summary, err error) {
	for shown := time.Now(); ; {
		kind, body, err := readRecord(r)
		if err == nil {
			err = s.take(kind, body, to)
		}
		if err != nil || kind == kindEnd {
			return s, err
		}
		if time.Since(shown) >= time.Second {
			shown = time.Now()
			fmt.Fprintln(progress, s)
		}
	}
}

func (s *Summary) take(kind byte, body []byte, to Sink) error {
	s.Bytes += int64(len(body))
	switch {
	case (kind == kindHeader) != (s.Shards == 0):
	case kind == kindHeader && json.Unmarshal(body, &s.Header) == nil:
		if s.Level > feature.Newest {
			return fmt.Errorf("the backup is at feature level %d, and this version supports up to level %d; use a newer version", s.Level, feature.Newest)
		}
		return to.Begin(s.Header)
	case kind == kindRows:
		return eachRow(body, func(group uint32, key, value []byte) error {
			s.Rows++
			return to.Row(group, key, value)
		})
	case kind == kindShard:
		s.ShardsDone++
		return nil
	case kind == kindData:
		_, err := to.Write(body)
		return err
	case kind == kindEnd && s.ShardsDone == int(s.Shards):
		return nil
	case !ident.IsFileName(string(body)):
	case kind == kindFile:
		s.Files++
		return to.EndFile(string(body), true)
	case kind == kindMissing:
		s.MissingFiles++
		fallthrough
	case kind == kindDeleted:
		return to.EndFile(string(body), false)
	}
	return fmt.Errorf("%w: unexpected record %q", ErrDamaged, kind)
}
