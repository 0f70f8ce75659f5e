package admin

import "net/http"

// ReadJoinToken reads the body of POST /v1/join-tokens:revoke.
func ReadJoinToken(r *http.Request) (string, error) {
	var in struct {
		Token string `json:"token"`
	}
	err := readSmallJSON(r, &in)
	return in.Token, err
}
