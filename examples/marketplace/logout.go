package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// copyScript serves the element's script from memory, so that a page can log out while the node is down.
func copyScript(ctx context.Context, node string) (http.HandlerFunc, error) {
	r, err := http.NewRequestWithContext(ctx, "GET", node+"/rookery-chat.js", nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", r.URL, response.Status)
	}
	script, err := io.ReadAll(response.Body)
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		_, _ = w.Write(script) // the browser may have gone
	}, err
}

// logout ends the session, and queues the device that the page could not unlink.
func (s *shop) logout(r *http.Request) (any, error) {
	user, ok := s.sessions.LoadAndDelete(r.Header.Get("Authorization"))
	if !ok || r.FormValue("device") == "" {
		return object{}, nil
	}
	device, err := strconv.ParseUint(r.FormValue("device"), 10, 32)
	if err != nil {
		return nil, errors.New("device must be a number")
	}
	select {
	case s.abandoned <- fmt.Sprintf("/users/%s/devices/%d", user, device):
		return object{}, nil
	default:
		return nil, errors.New("too many devices wait to be unlinked")
	}
}

// unlinkAbandoned unlinks the queued devices, and waits for a node that is down.
func (s *shop) unlinkAbandoned(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case path := <-s.abandoned:
			err := s.api.call(ctx, "DELETE", path, nil, nil)
			for errors.As(err, new(*url.Error)) && ctx.Err() == nil {
				<-time.After(time.Second)
				err = s.api.call(ctx, "DELETE", path, nil, nil)
			}
			if err != nil {
				log.Print(err)
			}
		}
	}
}
