package webhooks

import (
	"errors"
	"net"
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/job"
)

// blameStatus says how likely it is that a status is about the event, and not about the receiver.
func blameStatus(status int) job.Blame {
	switch status {
	case http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return job.BlameCertain
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusTooEarly:
		return job.BlameNone
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusGone,
		http.StatusInternalServerError, http.StatusNotImplemented:
		return job.BlamePossible // a wrong secret or path, but also a firewall's rule or an exception
	case http.StatusRequestTimeout, http.StatusProxyAuthRequired, http.StatusMisdirectedRequest:
		return job.BlameUnlikely
	}
	if status/100 == 4 {
		return job.BlameLikely // some receivers answer 400 to a wrong signature
	}
	return job.BlameUnlikely // a proxy answers 502 or 504 if the event crashes or stalls its handler
}

// blameError is blameStatus for a request without an answer.
func blameError(err error) job.Blame {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return job.BlameNone
	}
	return job.BlameUnlikely
}
