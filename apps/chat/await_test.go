package chat

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
)

func TestAwaitLogin(t *testing.T) {
	later := time.Now().Add(time.Hour)
	for name, c := range map[string]struct {
		first client.Status
		want  error
	}{
		"between a refused token and the next": {client.Status{State: client.StateWaiting, RetryAt: time.Now(), Err: io.EOF}, client.ErrUnauthenticated},
		"the server is busy":                   {client.Status{State: client.StateWaiting, RetryAt: later, Err: &client.Error{Code: client.ErrUnavailable}}, client.ErrUnauthenticated},
		"offline":                              {client.Status{State: client.StateWaiting, RetryAt: later, Err: io.EOF}, nil},
	} {
		next := c.first
		err := awaitLogin(t.Context(), time.Minute, func() (s client.Status) {
			s, next = next, client.Status{State: client.StateStopped, Err: client.ErrUnauthenticated}
			return s
		})
		if !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
	}
}
