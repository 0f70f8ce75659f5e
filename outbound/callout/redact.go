package callout

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
)

// quoteFreeOps are the values of net.OpError.Op whose errors never quote a URL or a response. These errors contain only
// addresses and either a system error or the name of a TLS alert.
var quoteFreeOps = []string{"dial", "read", "write", "remote error"}

var (
	errClosed    = fmt.Errorf("the server closed the connection: %w", io.ErrUnexpectedEOF)
	errNoTLS     = errors.New("the server does not speak TLS; check the URL's scheme and port")
	errMalformed = errors.New("the response is malformed, or the server or a proxy aborted the request")
)

// Redact returns the error of a request, or of reading its response, in a form that may be logged and stored.
//
// The errors of net/http quote the URL, which may hold a secret. They also quote malformed
// responses, in which a server may repeat a user's message. Most of these errors have no distinct
// type, so Redact keeps only the causes that it recognises.
func Redact(err error) error {
	var late interface{ Timeout() bool }
	op, isNetwork := errors.AsType[*net.OpError](err)
	certificate, isCertificate := errors.AsType[*tls.CertificateVerificationError](err)
	_, isNotTLS := errors.AsType[tls.RecordHeaderError](err)

	switch {
	case errors.As(err, &late) && late.Timeout():
		return fmt.Errorf("request timed out: %w", context.DeadlineExceeded)
	case isNetwork && op.Op == "proxyconnect":
		return fmt.Errorf("connect to the proxy: %w", Redact(op.Err))
	case isNetwork && slices.Contains(quoteFreeOps, op.Op):
		return op
	case errors.Is(err, context.Canceled):
		return context.Canceled
	case errors.Is(err, ErrRedirect):
		return ErrRedirect
	case isCertificate:
		return fmt.Errorf("the server's TLS certificate %s", certificateFault(certificate.Err))
	case isNotTLS, errors.Is(err, http.ErrSchemeMismatch):
		return errNoTLS
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errClosed
	}
	return errMalformed
}

// certificateFault describes an error of package x509 without using the error's text, which quotes names from the
// certificate.
func certificateFault(err error) string {
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "is signed by an unknown authority"
	}
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return "is not valid for the URL's host"
	}
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return "has expired or is not valid yet"
	}
	return "cannot be verified"
}
