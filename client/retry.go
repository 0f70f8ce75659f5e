package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"
)

// retry makes a repeatable call, up to three times while it gets no response or a
// temporary refusal. It returns the last error.
func (c *Client) retry(ctx context.Context, call func() error) error {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		err := call()
		wait := c.cfg.Backoff
		var said *Error
		switch {
		case attempt == attempts:
			return err
		case errors.As(err, &said) && (said.Retryable || said.Code == ErrUnavailable):
			wait = max(wait, said.RetryAfter)
		case !errors.As(err, &noAnswer{}):
			return err
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return err
		case <-c.done:
			return err
		}
	}
}

// page is the part of a list's response that leads to the next one.
type page struct {
	Next string `json:"next"`
	End  bool   `json:"end"`
}

// readPages calls get with the query of each page of a list, until the list ends. It
// retries a page, because a long list may run into the device's rate limit.
func (c *Client) readPages(ctx context.Context, get func(query string) (page, error)) error {
	for query := ""; ; {
		var p page
		err := c.retry(ctx, func() (err error) {
			p, err = get(query)
			return err
		})
		if err != nil || p.End {
			return err
		}
		next := "?after=" + url.QueryEscape(p.Next)
		if p.Next == "" || next == query {
			return fmt.Errorf("client: %w: a list neither continues nor ends", ErrProtocol)
		}
		query = next
	}
}
