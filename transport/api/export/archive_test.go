package export

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/api/rest"
)

// Neither an HTTP client nor a zip reader may take half an export for a whole one, even if it ends
// with an uploaded zip file.
func TestFaultBreaksTheArchive(t *testing.T) {
	for _, http2 := range []bool{false, true} {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			a := newArchive(&rest.Call{Env: &rest.Env{Now: time.Now, Log: slog.New(slog.DiscardHandler)}, W: w, R: r})
			a.check(errors.Join(zip.NewWriter(a.response).Close(), a.response.control.Flush()))
			a.check(io.ErrUnexpectedEOF)
			a.finish()
		}))
		s.EnableHTTP2 = http2
		s.StartTLS()
		response, err := s.Client().Get(s.URL)
		if err != nil {
			t.Fatal(err)
		}
		body, readErr := io.ReadAll(response.Body)
		if _, zipErr := zip.NewReader(bytes.NewReader(body), int64(len(body))); readErr == nil || zipErr == nil {
			t.Errorf("%s: the errors are %v and %v", response.Proto, readErr, zipErr)
		}
		response.Body.Close()
		s.Close()
	}
}

// brokenConnection is a ResponseWriter whose writes fail as they do in net/http after the client has disconnected.
type brokenConnection struct{ http.ResponseWriter }

func (brokenConnection) Write([]byte) (int, error) {
	return 0, &net.OpError{Op: "write", Net: "tcp", Addr: &net.TCPAddr{IP: net.IPv4(203, 0, 113, 7)}, Err: syscall.EPIPE}
}

// A socket's error contains the client's address. The address must not be logged at the default level, so it must be
// removed from the error.
func TestFailedWriteLogsNoAddress(t *testing.T) {
	var log strings.Builder
	env := &rest.Env{Now: time.Now, Log: slog.New(slog.NewTextHandler(&log, nil))}
	a := newArchive(&rest.Call{Env: env, W: brokenConnection{httptest.NewRecorder()}, R: httptest.NewRequest(http.MethodGet, "/", nil)})
	a.check(zip.NewWriter(a.response).Close())
	if got := log.String(); !strings.Contains(got, "broken pipe") || strings.Contains(got, "203.0.113.7") {
		t.Errorf("the log has %q", got)
	}
}

// Users choose the names of files and accounts.
func TestSafeName(t *testing.T) {
	for name, want := range map[string]string{
		"../../etc/passwd": "______etc_passwd", `C:\a*b?.txt`: "C__a_b_.txt", "dot.": "dot", "a\u202egpj.exe ": "a_gpj.exe_",
		strings.Repeat("é", 200) + ".jpg": strings.Repeat("_", 60) + ".jpg",
	} {
		if got := safeName(name); got != want {
			t.Errorf("%q became %q, want %q", name, got, want)
		}
	}
}

// Uploads are copied without compression, in a form that streaming readers take. Text is still compressed.
func TestOnlyTextIsCompressed(t *testing.T) {
	out, content := httptest.NewRecorder(), strings.Repeat("a", 200_000)
	a := newArchive(&rest.Call{Env: &rest.Env{Now: time.Now}, W: out})
	for _, create := range []func(string){a.create, a.createUpload, a.create, a.createUpload} {
		create("entry")
		_, err := io.WriteString(a.entry, content)
		a.check(err)
	}
	fault := a.finish()
	r, err := zip.NewReader(bytes.NewReader(out.Body.Bytes()), int64(out.Body.Len()))
	if fault != nil || err != nil || len(r.File) != 4 {
		t.Fatal(fault, err)
	}

	for i, file := range r.File {
		entry, err := file.Open()
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(entry)
		isText, compressed := i%2 == 0, file.CompressedSize64 < file.UncompressedSize64
		if err != nil || string(got) != content || file.Method != zip.Deflate || compressed != isText {
			t.Errorf("entry %d has %d bytes in %d, by method %d: %v", i, len(got), file.CompressedSize64, file.Method, err)
		}
	}
}
