package admin

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// ReadAPIKeyName reads the body of POST /v1/api-keys, which may be absent.
func ReadAPIKeyName(r *http.Request) (string, error) {
	var in struct {
		Name string `json:"name"`
	}
	if r.ContentLength != 0 {
		if err := readSmallJSON(r, &in); err != nil {
			return "", err
		}
	}
	if len(in.Name) > limits.APIKeyName {
		return "", badRequest("name: must be at most %d bytes", limits.APIKeyName)
	}
	return in.Name, nil
}
