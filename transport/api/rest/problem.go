package rest

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// RetryMs is the default retry time of a 429 or 503.
const RetryMs = 1000

// Problem is an RFC 9457 error with the protocol's extra members.
type Problem struct {
	Type         string      `json:"type"`
	Title        string      `json:"title"`
	Status       int         `json:"status"`
	Detail       string      `json:"detail,omitempty"`
	Code         string      `json:"code"`
	Reason       string      `json:"reason,omitempty"`
	Retryable    bool        `json:"retryable"`
	RetryAfterMs uint32      `json:"retryAfterMs,omitempty"`
	Missing      []deviceRef `json:"missing,omitempty"`
	Extra        []deviceRef `json:"extra,omitempty"`

	Devices []seenDevice `json:"devices,omitempty"`
}

// seenDevice is a linked device in too_many_devices.
type seenDevice struct {
	Device   uint32    `json:"device"`
	Name     string    `json:"name,omitempty"`
	LinkedAt time.Time `json:"linkedAt"`
	LastSeen time.Time `json:"lastSeen"`
}

type deviceRef struct {
	User   string `json:"user"`
	Device uint32 `json:"device"`
}

func refs(list []*nodepb.DeviceRef) (out []deviceRef) {
	for _, r := range list {
		out = append(out, deviceRef{User: r.GetUser(), Device: r.GetDevice()})
	}
	return out
}

// WriteProblem writes a fault. The status follows from its code, except that a 405 has the
// code not_found.
func WriteProblem(w http.ResponseWriter, f *nodepb.Fault, status int) {
	p := Problem{
		Type: "about:blank", Title: http.StatusText(status), Status: status, Detail: f.GetMessage(),
		Code: f.GetCode(), Reason: f.GetReason(), Retryable: f.GetRetryable(), RetryAfterMs: f.GetRetryAfterMs(),
		Missing: refs(f.GetMissing()), Extra: refs(f.GetExtra()),
	}
	for _, d := range f.GetDevices() {
		p.Devices = append(p.Devices, seenDevice{d.GetDevice(), d.GetName(), FromMillis(d.GetLinked()), FromMillis(d.GetLastSeen())})
	}
	h := w.Header()
	switch status {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusInsufficientStorage:
		if p.RetryAfterMs == 0 {
			p.RetryAfterMs = RetryMs
		}
		h.Set("Retry-After", strconv.Itoa(int(p.RetryAfterMs+999)/1000))
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", `Bearer realm="rookery"`) // RFC 9110, section 11.6.1
	}
	body, err := json.Marshal(p)
	if err != nil { // only a time after the year 9999
		body = []byte("{}")
	}
	h.Set("Content-Type", "application/problem+json")
	h.Set("Content-Length", strconv.Itoa(len(body))) // lets admission send it before the request's body has ended
	w.WriteHeader(status)
	_, _ = w.Write(body) // a client that has gone needs no answer
}

// Invalid is the fault of a field.
func Invalid(field, problem string) *nodepb.Fault {
	return fault.New(fault.InvalidArgument, "", "%s: %s", field, problem)
}

// HasCode reports whether f is a fault with one of the codes.
func HasCode(f *nodepb.Fault, codes ...fault.Code) bool {
	return slices.Contains(codes, fault.Code(f.GetCode()))
}
