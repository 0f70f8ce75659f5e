package scenario

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"sync"
)

// StartHook starts a before-send hook that allows everything, and returns the flags that point a node to it.
func StartHook() (flags []string, stop func() error, err error) {
	dir, err := os.MkdirTemp("", "rookery-hook-")
	if err != nil {
		return nil, nil, err
	}
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte("whsec_"+base64.StdEncoding.EncodeToString([]byte(rand.Text()))), 0o600); err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}

	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if _, err := io.Copy(io.Discard, request.Body); err == nil {
			_, _ = io.WriteString(w, `{"allow":true}`) // the node counts a failed write as a hook failure
		}
	})}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(l) }) // Serve returns when stop closes the server
	stop = func() error {
		defer serving.Wait()
		return errors.Join(server.Close(), os.RemoveAll(dir))
	}
	return []string{"--before-send-url=http://" + l.Addr().String(), "--webhook-secret-file=" + secret}, stop, nil
}
