package admin

import "net/http"

// Setting is the value in force on one node.
type Setting struct {
	Name string `json:"name"`
	// Value shows no secret.
	Value string `json:"value"`
	// Source is cluster, flag, variable, file or default; or program, for a node inside one.
	Source string `json:"source"`
	// Origin says how the cluster came by a value that no operator has set: "node 2" for a member that
	// states it, OriginRemembered or OriginDrill.
	Origin string `json:"origin,omitempty"`
	// Scope is "machine", "service" or "service file".
	Scope string `json:"scope"`
	// Live means that the setting can change while the node runs.
	Live bool `json:"live"`
	// Problem says why the node does not use the cluster's value.
	Problem string `json:"problem,omitempty"`
}

// The values of Setting.Origin that name no member.
const (
	OriginRemembered = "remembered"
	OriginDrill      = "drill"
)

// SettingList is the response to GET /v1/settings.
type SettingList struct {
	Settings []Setting `json:"settings"`
}

// SettingChange is the response to a PUT or DELETE of /v1/settings/{name}.
type SettingChange struct {
	Setting
	// Pending are the numbers of the nodes that have not confirmed the change.
	Pending []uint16 `json:"pending"`
	// Warnings are those that the answering node has about the setting now.
	Warnings []string `json:"warnings,omitempty"`
}

// ReadSettingValue reads the body of PUT /v1/settings/{name}.
func ReadSettingValue(r *http.Request) (string, error) {
	var in struct {
		Value *string `json:"value"`
	}
	if err := readSmallJSON(r, &in); err != nil {
		return "", err
	}
	if in.Value == nil {
		return "", badRequest("value: is required")
	}
	return *in.Value, nil
}
