package rest

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/moderation"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// statusWriter notes the status of a response that a handler writes itself.
type statusWriter struct {
	http.ResponseWriter
	status int
}

func (w *statusWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets an http.ResponseController flush and set deadlines.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// NoteTarget adds something that is not in the path to the call's entry in the audit log, if it has one.
func (c *Call) NoteTarget(name, value string) {
	if c.auditTarget != nil && value != "" {
		c.auditTarget[name] = value
	}
}

// NoteUsers names the users of a bulk call in its entry of the audit log.
func (c *Call) NoteUsers(users []string) { c.NoteTarget("users", strings.Join(users, " ")) }

// audited records the calls of a route of the server API, and refuses one that it cannot record.
func audited(pattern string, h Handler) Handler {
	if !moderation.Audited(pattern) {
		return h
	}
	return func(c *Call) (Reply, *nodepb.Fault) {
		audit := c.server.cfg.Audit
		if audit == nil {
			return h(c)
		}
		e, stored := audit.Begin(c.R, moderation.ByAPIKey, c.apiKey)
		if !stored {
			return Reply{}, fault.New(fault.Unavailable, "", "the call cannot be recorded in the audit log; try again, or ask another node")
		}
		w := &statusWriter{ResponseWriter: c.W}
		c.W, c.auditTarget = w, e.Target
		out, f := h(c)
		status := cmp.Or(out.Status, w.status, http.StatusOK)
		if f != nil {
			status = fault.Code(f.GetCode()).Status()
		}
		if c.callerField != "" && c.callerField != "id" {
			e.Target["as"] = c.Caller.User
		}
		// The path does not name a new file, group or device.
		var made struct {
			ID, Group string
			Device    json.Number
		}
		if status == http.StatusCreated && json.Unmarshal(out.Body, &made) == nil {
			if id := cmp.Or(made.ID, made.Group, made.Device.String()); id != "" {
				e.Target["result"] = id
			}
		}
		audit.End(e, status)
		return out, f
	}
}
