package media

import (
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/files"
)

// offerBytes bounds the body of an offer and of its response.
const offerBytes = 64 * offerBatch

// peers is both ends of the HTTP calls between nodes. A tunnel has authenticated the other end.
//
//	PUT  /files/{name}?sha256=   sync this copy
//	PUT  /relays/{name}?sha256=  sync this file on a majority of its nodes
//	GET  /files/{name}?offset=   send the copy, unchecked
//	POST /files/{name}/check     compare the copy with its record
//	POST /offers                 of these names, list those that you do not keep, and fetch them
//	POST /uploads?request=       do this request about a resumable upload, or pass it to its keeper
//	POST /backup                 see Config.Backup
//	POST /takedowns              see Config.StoreTakedowns
//	GET  /actors/...             see Config.Actors
type peers struct {
	replicas *replicas
	server   *http.Server
	tunnels  chan net.Conn
	failedAt sync.Map // node id to time.Time

	wide, narrow *http.Transport // by the window of their tunnels
	wideSlots    chan struct{}   // one element for each download that can fill a wide window
}

func startPeers(r *replicas, uploads http.Handler) *peers {
	p := &peers{replicas: r, tunnels: make(chan net.Conn), wideSlots: make(chan struct{}, wideDownloads)}
	p.wide, p.narrow = p.newTransport(wideWindow), p.newTransport(narrowWindow)
	mux := http.NewServeMux()
	mux.Handle("PUT /files/{name}", withName(p.servePut))
	mux.Handle("PUT /relays/{name}", withName(p.serveRelay))
	mux.Handle("GET /files/{name}", withName(p.serveGet))
	mux.Handle("POST /files/{name}/check", withName(func(_ http.ResponseWriter, _ *http.Request, name string) error {
		r.repairs.add(name)
		return nil
	}))
	mux.HandleFunc("POST /offers", p.serveOffer)
	mux.Handle("POST /uploads", uploads)
	if r.cfg.Backup != nil {
		mux.Handle("POST /backup", r.cfg.Backup)
	}
	if r.cfg.Actors != nil {
		mux.Handle("GET /actors/", r.cfg.Actors)
	}
	if r.cfg.StoreTakedowns != nil {
		mux.HandleFunc("POST /takedowns", func(_ http.ResponseWriter, req *http.Request) { r.cfg.StoreTakedowns(req.Context()) })
	}
	p.server = &http.Server{Handler: mux, ReadHeaderTimeout: limits.MediaStall, ErrorLog: slog.NewLogLogger(r.cfg.Log.Handler(), slog.LevelDebug)}
	r.running.Go(func() { _ = p.server.Serve(p) }) // it ends only at close
	return p
}

func (p *peers) close() {
	_ = p.server.Close() // the listener's Close cannot fail
	p.wide.CloseIdleConnections()
	p.narrow.CloseIdleConnections()
}

func (p *peers) accept(conn net.Conn) {
	select {
	case p.tunnels <- conn:
	case <-p.replicas.ctx.Done():
		_ = conn.Close() // nothing was written
	}
}

// Accept implements net.Listener.
func (p *peers) Accept() (net.Conn, error) {
	select {
	case conn := <-p.tunnels:
		return conn, nil
	case <-p.replicas.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. The end of the context has stopped Accept.
func (p *peers) Close() error { return nil }

// Addr implements net.Listener.
func (p *peers) Addr() net.Addr { return &net.UnixAddr{Name: "tunnel"} }

// withName validates the name in the path, and turns an error into a status.
func withName(h func(w http.ResponseWriter, r *http.Request, name string) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := fs.ErrNotExist
		if name := r.PathValue("name"); ident.IsFileName(name) {
			err = h(w, r, name)
		}
		switch {
		case errors.Is(err, fs.ErrNotExist):
			http.Error(w, err.Error(), http.StatusNotFound)
		case errors.Is(err, files.ErrNoSpace):
			http.Error(w, err.Error(), http.StatusInsufficientStorage)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
}

func (p *peers) servePut(w http.ResponseWriter, r *http.Request, name string) error {
	spool, err := p.receive(w, r)
	if err != nil {
		return err
	}
	defer spool.Close()
	return p.replicas.store(name, spool)
}

// receive spools the body of a put, and checks its hash. The caller must close the spool.
func (p *peers) receive(w http.ResponseWriter, r *http.Request) (*files.Spool, error) {
	dir := p.replicas.cfg.Dir
	body := http.MaxBytesReader(w, r.Body, limits.MediaBytesMax)
	// A sender that is still writing would miss the response.
	defer io.Copy(io.Discard, body) //nolint:errcheck // the sender has gone
	if err := dir.CheckSpace(r.ContentLength); err != nil {
		return nil, err
	}
	spool, err := dir.NewSpool()
	if err != nil {
		return nil, err
	}
	err = errors.Join(spool.Fill(body))
	if err == nil && hex.EncodeToString(spool.Describe().GetSha256()) != r.URL.Query().Get("sha256") {
		err = files.ErrDamaged
	}
	if err != nil {
		spool.Close()
		return nil, err
	}
	return spool, nil
}

func (p *peers) serveGet(w http.ResponseWriter, r *http.Request, name string) error {
	offset, err := strconv.ParseInt(r.URL.Query().Get("offset"), 10, 64)
	if err != nil {
		return err
	}
	f, err := p.replicas.cfg.Dir.Open(name, offset)
	if bucket := p.replicas.cfg.Bucket(); errors.Is(err, fs.ErrNotExist) && bucket != nil && p.replicas.cfg.View() != nil {
		return p.serveObject(r.Context(), bucket, w, name, offset)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if size, ok := p.replicas.cfg.Dir.Size(name); ok && size >= offset {
		w.Header().Set("Content-Length", strconv.FormatInt(size-offset, 10))
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if sent, err := io.Copy(w, f); sent == 0 {
		return err // an empty body would pass for a damaged copy
	}
	return nil // the receiver notices a short body
}

func (p *peers) serveOffer(w http.ResponseWriter, r *http.Request) {
	text, err := io.ReadAll(http.MaxBytesReader(w, r.Body, offerBytes))
	names := strings.Fields(string(text))
	if err != nil || slices.ContainsFunc(names, func(name string) bool { return !ident.IsFileName(name) }) {
		http.Error(w, "the offer is not a list of file names", http.StatusBadRequest)
		return
	}
	var lacking []string
	for _, name := range names {
		if !p.replicas.keeps(name) {
			p.replicas.repairs.add(name)
			lacking = append(lacking, name)
		} else if p.replicas.repairs.busy(name) {
			lacking = append(lacking, name)
		}
	}
	// With a length, the sender cannot take a response that was cut short for a confirmation.
	answer := strings.Join(lacking, "\n")
	w.Header().Set("Content-Length", strconv.Itoa(len(answer)))
	_, _ = io.WriteString(w, answer) // the sender offers again
}
