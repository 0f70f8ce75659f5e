package bridge

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/rookery-im/rookery/client"
)

// failure is the schema's Failure.
type failure struct {
	client.Error
	QueuedID string
}

// queuedError ends the wait for a message that will still be sent.
type queuedError struct {
	error
	id string
}

func (e queuedError) Unwrap() error { return e.error }

// codes names the errors that arise in the client. The first that matches applies.
var codes = []struct {
	err  error
	code client.Code
}{
	{client.ErrClosed, "closed"}, {context.Canceled, "cancelled"}, {context.DeadlineExceeded, "timeout"},
	{client.ErrDisplaced, "displaced"}, {client.ErrUnlinked, "unlinked"}, {client.ErrProtocol, "protocol"},
	{client.ErrQueueFull, "queue_full"}, {client.ErrOffline, "offline"}, {client.ErrOtherUser, "other_user"},
	{client.ErrStoreLocked, "store_locked"}, {client.ErrStoreDamaged, "store_damaged"}, {client.ErrStore, "store_failed"},
	{client.ErrMediaDamaged, "media_damaged"}, {client.ErrBadImage, "bad_image"}, {client.ErrMayHoldLocation, "may_hold_location"},
	{client.ErrNoEncryption, "no_encryption"}, {fs.ErrExist, client.ErrAlreadyExists},
	{client.ErrBadContent, client.ErrInvalidArgument}, {client.ErrUnknownContent, client.ErrInvalidArgument},
}

func failureOf(err error) failure {
	var f failure
	if said, ok := errors.AsType[*client.Error](err); ok {
		f.Error = *said
	}
	if f.Message == "" {
		f.Message = strings.TrimPrefix(fmt.Sprint(err), "client: ")
	}
	if queued, ok := errors.AsType[queuedError](err); ok {
		f.QueuedID, f.Retryable = queued.id, false
	}
	for _, c := range codes {
		if errors.Is(err, c.err) {
			f.Code = c.code
			return f
		}
	}
	switch {
	case errors.As(err, &f.Code):
	case errors.As(err, new(*fs.PathError)):
		f.Code = "file_failed"
	default: // the network, or a proxy's answer
		f.Code, f.Retryable = client.ErrUnavailable, true
	}
	return f
}

func invalid(format string, args ...any) error {
	return &client.Error{Code: client.ErrInvalidArgument, Message: fmt.Sprintf(format, args...)}
}
