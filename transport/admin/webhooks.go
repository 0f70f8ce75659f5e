package admin

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/job"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/directory"
)

// maxFailedEvents is how many events a request may name, and an answer lists.
const maxFailedEvents = 1000

// FailedEvent describes a webhook event that was set aside. It has no payload.
type FailedEvent struct {
	ID   string `json:"id"`
	Type string `json:"type"`
	// About is the user or group; for a message or receipt, the recipient.
	About     string    `json:"about"`
	Size      int       `json:"size"`
	Timestamp time.Time `json:"timestamp"`
	ExpiresAt time.Time `json:"expiresAt"`
	Error     string    `json:"error"`
}

// FailedEvents are the events that a call has found. Count includes those that are not listed.
type FailedEvents struct {
	Events []FailedEvent `json:"events"`
	Count  int           `json:"count"`
}

// EventChoice is the body of a call that retries or drops events.
type EventChoice struct {
	IDs []string `json:"ids,omitempty"`
	All bool     `json:"all,omitempty"`
}

// HandleWebhooks adds the routes for the events that were set aside.
func (a *API) HandleWebhooks(shards *directory.Directory) {
	for pattern, action := range map[string]nodepb.FailedJobs_Action{
		"GET /v1/webhooks/failed":        nodepb.FailedJobs_ACTION_UNSPECIFIED,
		"POST /v1/webhooks/failed:retry": nodepb.FailedJobs_ACTION_RETRY,
		"POST /v1/webhooks/failed:drop":  nodepb.FailedJobs_ACTION_DROP,
	} {
		a.Handle(pattern, http.StatusOK, func(r *http.Request) (any, error) {
			ids, err := readEventIDs(r)
			if err != nil {
				return nil, err
			}
			found := FailedEvents{Events: []FailedEvent{}}
			if f := shards.FailedJobs(r.Context(), action, ids, found.add); f != nil {
				return nil, errors.New(f.GetMessage())
			}
			slices.SortStableFunc(found.Events, func(a, b FailedEvent) int { return a.Timestamp.Compare(b.Timestamp) })
			return found, nil
		})
	}
}

// readEventIDs returns the ids of the jobs that a request names, or none for all jobs.
func readEventIDs(r *http.Request) (ids []string, err error) {
	if isRead(r) {
		return nil, nil
	}
	var in EventChoice
	if err := readSmallJSON(r, &in); err != nil {
		return nil, err
	}
	if in.All == (len(in.IDs) > 0) || len(in.IDs) > maxFailedEvents {
		return nil, badRequest("body: must have either all, or 1 to %d ids", maxFailedEvents)
	}
	for _, id := range in.IDs {
		ids = append(ids, strings.TrimPrefix(id, job.EventPrefix))
	}
	return ids, nil
}

func (l *FailedEvents) add(j *storepb.Job) {
	if l.Count++; l.Count > maxFailedEvents {
		return
	}
	var e storepb.WebhookEvent
	_ = e.UnmarshalVT(j.GetBody()) // it was decoded for its attempts
	l.Events = append(l.Events, FailedEvent{
		ID: job.EventPrefix + j.GetId(), Type: hook.Type(e.GetType()).String(), About: cmp.Or(e.GetUser(), e.GetGroup(), e.GetChange().GetGroup()), Size: len(j.GetBody()),
		Timestamp: time.UnixMilli(int64(j.GetCreated())).UTC(), ExpiresAt: time.UnixMilli(int64(j.GetExpires())).UTC(), Error: j.GetError(),
	})
}
