package settings

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/rookery-im/rookery/outbound/callout"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// This file lets `rookery config` ask the running node, which alone knows what has changed and has the service's rights.
// The node has a socket for that, because a reload may change the admin address and its token.

// askWait bounds a question. systemd gives a reload 90 seconds.
const askWait = time.Minute

// contact is in the data directory, so only a user who can read all data can ask.
type contact struct{ Socket, Token string }

// question is about the node's own reload, or else about other settings.
type question struct {
	IsReload bool
	File     string   // that a reload is meant to read
	Flags    []string // the other settings
}

// Answer lets `rookery config` ask the node that was started with e, until stop is called.
func (e *Effective) Answer(check func(next Node) error) (stop func(), err error) {
	// An abstract socket has no file that a crash leaves behind, and the data directory's path may be too long for a socket.
	at := contact{Socket: "@rookery-" + rand.Text(), Token: rand.Text()}
	if runtime.GOOS != "linux" {
		at.Socket = filepath.Join(os.TempDir(), at.Socket)
	}
	listener, err := net.Listen("unix", at.Socket)
	if err != nil {
		return nil, err
	}
	text, _ := json.Marshal(at) // strings always marshal
	withdraw, err := datadir.Announce(e.Config.Node.Data, text)
	if err != nil {
		return nil, errors.Join(err, listener.Close())
	}

	server := &http.Server{ReadTimeout: 5 * time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if subtle.ConstantTimeCompare([]byte(r.Header.Get("Authorization")), []byte(at.Token)) != 1 {
			http.Error(w, "the token is wrong", http.StatusForbidden)
		} else if err := e.answer(r.Body, check); err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
		}
	})}
	go func() { _ = server.Serve(listener) }() // Close ends it
	return func() {
		withdraw()
		_ = server.Close()
	}, nil
}

func (e *Effective) answer(body io.Reader, check func(Node) error) error {
	var q question
	switch err := json.NewDecoder(io.LimitReader(body, 4*maxFile)).Decode(&q); {
	case err != nil:
		return err
	case !q.IsReload:
		return e.checkLoaded(q.Flags, nil, check)
	case q.File != absolute(e.Config.File):
		return fmt.Errorf("data: the node that runs in %s was not started with the file %q", e.Config.Node.Data, q.File)
	}
	return e.CheckReload(check)
}

// CheckReload reads the settings anew, and returns why the node that was started with e could not start with them.
func (e *Effective) CheckReload(check func(next Node) error) error {
	return e.checkLoaded(e.args, os.Environ(), check)
}

func (e *Effective) checkLoaded(args, environ []string, check func(Node) error) error {
	next, err := LoadPartly(args, environ)
	if next != nil && next.isParsed { // another directory lacks the credentials, and the advice for that would mislead
		err = cmp.Or(checkSameData(e.Config.Data, next.Config.Data), err)
	}
	if err != nil {
		return err
	}
	return check(next.NodeConfig())
}

// NodeConfig returns the node's configuration, which knows the source of each value.
func (e *Effective) NodeConfig() Node {
	c := e.Config.Node
	c.Settings = e
	return c
}

// Check returns why a node could not start with the settings of LoadPartly. If one runs in the data directory, that node
// decides. For a reload it must run, and checks the flags, variables and file that it would read at SIGHUP.
func (e *Effective) Check(isReload bool) error {
	if e.faults != nil && (!isReload || !e.isParsed) { // the node's flags may supply what the file lacks
		return e.faults
	}
	text, isRunning := datadir.Announcement(e.Config.Data)
	if isReload && !isRunning {
		if _, err := os.ReadDir(e.Config.Data); err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("data: cannot determine whether a node is running: %w; run this command as the node's user", err)
		}
		return fmt.Errorf("data: no node runs in %s; if you have changed the data setting, stop the node and move its data", e.Config.Data)
	}

	var at contact
	flags, hasOwnPipe := e.asFlags()
	if json.Unmarshal(text, &at) != nil || hasOwnPipe && !isReload {
		return cmp.Or(e.faults, e.NodeConfig().CheckStart())
	}

	conn, err := net.Dial("unix", at.Socket)
	if err != nil { // as from another container
		e.Warnings = append(e.Warnings, fmt.Sprintf("cannot ask the running node, so changed addresses are not tested: %v", err))
		return cmp.Or(e.faults, e.NodeConfig().CheckStart())
	}
	defer conn.Close()
	return question{isReload, absolute(e.Config.File), flags}.ask(conn, at.Token)
}

// asFlags returns the stated settings for a process with another working directory. The other process cannot read the caller's pipes.
func (e *Effective) asFlags() (flags []string, hasOwnPipe bool) {
	for _, s := range Settings() {
		texts, isGiven := e.texts[s.Name]
		if !isGiven || s.notInFile {
			continue
		}
		isLeftEmpty := s.Scope == Machine && lines(s, &e.Config)+s.Default() == ""
		if isLeftEmpty || e.repeatsDefault(s) {
			continue
		}
		text := strings.Join(texts, ",")
		if s.kind.path && !strings.Contains(text, "://") && (s.Name != "admin" || isPath(text)) {
			text, hasOwnPipe = absolute(text), hasOwnPipe || strings.HasPrefix(text, "/dev/")
		}
		flags = append(flags, "--"+s.Name+"="+text)
	}
	return append(flags, "--data="+absolute(e.Config.Node.Data)), hasOwnPipe
}

func (q question) ask(conn net.Conn, token string) error {
	body, _ := json.Marshal(q) // strings always marshal
	request, err := http.NewRequest(http.MethodPost, "http://node/", bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", token)
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}

	response, answer, err := callout.Do(&http.Client{Timeout: askWait, Transport: transport}, request, maxFile) //nolint:bodyclose // Do has closed it
	if err != nil {
		return fmt.Errorf("ask the running node: %w", err)
	}
	if response.StatusCode != http.StatusOK {
		return errors.New(strings.TrimSpace(string(answer)))
	}
	return nil
}

// absolute leaves an empty path empty.
func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil && path != "" {
		return abs
	}
	return path
}
