package admin

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/transport/session"
)

const (
	// benchProof, as the proof parameter of POST /v1/users:bulk, asks for bench tokens.
	benchProof       = "stand-in"
	benchTokenPrefix = "pass:"
)

// BenchTokens authenticates virtual connections by HMAC, because signing and
// verifying a million real tokens would take most of a benchmark run. A bench token
// is valid only in the process that issued it.
type BenchTokens struct {
	key [32]byte
	ttl time.Duration
}

// NewBenchTokens returns an issuer with a random key.
func NewBenchTokens(ttl time.Duration) *BenchTokens {
	b := &BenchTokens{ttl: ttl}
	_, _ = rand.Read(b.key[:]) // never fails
	return b
}

// Issue returns a device's token and its expiry.
func (b *BenchTokens) Issue(user string, device uint32) (string, time.Time, error) {
	claim := strconv.FormatUint(uint64(device), 10) + ":" + user
	return benchTokenPrefix + b.mac(claim) + ":" + claim, time.Now().Add(b.ttl).UTC(), nil
}

func (b *BenchTokens) mac(claim string) string {
	h := hmac.New(sha256.New, b.key[:])
	h.Write([]byte(claim))
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// Verify returns the device that a token was issued to.
func (b *BenchTokens) Verify(token string) (session.Identity, bool) {
	rest, ok := strings.CutPrefix(token, benchTokenPrefix)
	if !ok {
		return session.Identity{}, false
	}
	mac, claim, _ := strings.Cut(rest, ":")
	number, user, _ := strings.Cut(claim, ":")
	device, err := strconv.ParseUint(number, 10, 32)
	if err != nil || ident.CheckUser(user) != nil || !hmac.Equal([]byte(mac), []byte(b.mac(claim))) {
		return session.Identity{}, false
	}
	return session.Identity{User: user, Device: uint32(device), Expires: time.Now().Add(b.ttl)}, true
}

// HandleVirtualConns adds POST /v1/stand-ins, which passes the request's socket to
// adopt. `rookery bench` multiplexes virtual connections over that socket, so that
// it can open more sessions than there are file descriptors.
func (a *API) HandleVirtualConns(adopt func(conn net.Conn, failed func(error)) error, log *slog.Logger) {
	failed := func(err error) { log.Warn("cannot serve virtual connections", "err", err) }
	a.mux.HandleFunc("POST /v1/stand-ins", func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			writeError(w, WithStatus(http.StatusInternalServerError, err))
			return
		}
		_, err = fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: rookery-stand-ins\r\n\r\n")
		if err == nil {
			err = conn.SetDeadline(time.Time{})
		}
		if err != nil {
			_ = conn.Close()
			failed(err)
			return
		}
		if err := adopt(conn, failed); err != nil {
			failed(err)
		}
	})
}
