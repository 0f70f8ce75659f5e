package media

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/persistence/files"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const fileBytes = 1 << 20

// network is the data nodes a, b and c, each in a zone of that name, and a gateway in zone c.
// Every file belongs on all three, and a is the preferred leader.
type network struct {
	testing.TB
	nodes map[string]*testNode
	// dial, if set, replaces the tunnels. It may call pipe.
	dial func(ctx context.Context, from, to string, window int32) (net.Conn, error)
}

type testNode struct {
	*Service
	sent atomic.Int64
	full atomic.Bool // its disk
}

func newNetwork(t testing.TB) *network {
	view := &control.View{Shards: 1, Replicas: [][]uint16{{1, 2, 3}, {1, 2, 3}}}
	for i, name := range []string{"a", "b", "c"} {
		view.Members = append(view.Members, control.Member{Node: name, Number: uint16(i + 1), Zone: name, Roles: []string{control.RoleData}})
	}
	view.Members = append(view.Members, control.Member{Node: "gateway", Number: 4, Zone: "c"})

	n := &network{TB: t, nodes: map[string]*testNode{}}
	for _, m := range view.Members {
		n.nodes[m.Node] = n.start(m.Node, view)
	}
	return n
}

func (n *network) start(name string, view *control.View) *testNode {
	node := &testNode{}
	dir, err := files.Open(files.Config{Path: n.TempDir(), Free: func(string) (int64, error) {
		if node.full.Load() {
			return 0, nil
		}
		return 1 << 40, nil
	}})
	if err != nil {
		n.Fatal(err)
	}
	hour := func() time.Duration { return time.Hour }
	node.Service = Start(Config{
		Node: name, Dir: dir, Ask: acceptUploads(), ResumeWithin: hour, SweepEvery: hour, Now: time.Now, Log: slog.New(slog.DiscardHandler),
		View:    func() *control.View { return view },
		ShardOf: func(string) uint32 { return 1 },
		Records: func(ctx context.Context, _ func(*nodepb.MediaView)) error {
			<-ctx.Done() // so that no sweep copies a file
			return ctx.Err()
		},
		Tunnel: func(ctx context.Context, to string, window int32) (net.Conn, error) {
			if n.dial != nil {
				return n.dial(ctx, name, to, window)
			}
			return n.pipe(name, to), nil
		},
	})
	n.Cleanup(node.Close)
	return node
}

// acceptUploads stands for the actors. It answers with the file that was reserved last.
func acceptUploads() func(context.Context, *nodepb.Ask) (*nodepb.Answer, error) {
	var last atomic.Pointer[storepb.MediaFile]
	return func(_ context.Context, ask *nodepb.Ask) (*nodepb.Answer, error) {
		q := ask.GetFile()
		if q.GetDescribe() != nil {
			return nil, context.DeadlineExceeded // so that no repair copies or deletes a file
		}
		if q.GetReserve() != nil {
			last.Store(q.GetReserve().GetFile())
		}
		return &nodepb.Answer{Body: &nodepb.Answer_Media{Media: &nodepb.MediaView{Id: q.GetId(), File: last.Load()}}}, nil
	}
}

func (n *network) pipe(from, to string) net.Conn {
	near, far := net.Pipe()
	n.nodes[to].Tunneled(countedConn{far, &n.nodes[to].sent})
	return countedConn{near, &n.nodes[from].sent}
}

type countedConn struct {
	net.Conn
	sent *atomic.Int64
}

func (c countedConn) Write(p []byte) (int, error) {
	c.sent.Add(int64(len(p)))
	return c.Conn.Write(p)
}

// cut makes the link between two nodes drop everything.
func (n *network) cut(one, other string) {
	n.dial = func(ctx context.Context, from, to string, _ int32) (net.Conn, error) {
		if from == one && to == other || from == other && to == one {
			select {
			case <-ctx.Done():
			case <-n.Context().Done():
			}
			return nil, context.DeadlineExceeded
		}
		return n.pipe(from, to), nil
	}
}

func randomBytes(size int) []byte {
	data := make([]byte, size)
	for i := range data {
		data[i] = byte(rand.Uint32())
	}
	return data
}

// upload also checks that a majority has the file when the upload is answered.
func (n *network) upload(node string, data []byte) *storepb.MediaFile {
	n.Helper()
	view, f := n.nodes[node].Upload(n.Context(), &storepb.MediaRow{Owner: "alice"}, bytes.NewReader(data))
	if f != nil {
		n.Fatalf("an upload on %s: %v", node, f)
	}
	if copies := n.copies(view.GetFile()); copies < 2 {
		n.Fatalf("an upload on %s was answered with %d copies", node, copies)
	}
	return view.GetFile()
}

func (n *network) copies(file *storepb.MediaFile) (copies int) {
	for _, node := range n.nodes {
		if _, stored := node.cfg.Dir.Size(file.GetName()); stored {
			copies++
		}
	}
	return copies
}

// download relies on the reader, which checks each block.
func (n *network) download(node string, file *storepb.MediaFile) {
	n.Helper()
	content := n.nodes[node].Open(n.Context(), file)
	defer content.Close()
	if size, err := io.Copy(io.Discard, content); err != nil || uint64(size) != file.GetSize() {
		n.Fatalf("a download on %s gave %d bytes: %v", node, size, err)
	}
}
