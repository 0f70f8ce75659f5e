//go:build linux

package harness

import (
	"encoding/json"
	"slices"
)

// Set changes a cluster setting with `rookery ctl`.
func (s *Server) Set(name, value string) { s.T.Helper(); s.Ctl("setting", "set", name, value) }

// ExpectSetting checks a value and its source.
func (s *Server) ExpectSetting(name, value, source string) {
	s.T.Helper()
	var list struct {
		Settings []struct{ Name, Value, Source string }
	}
	out := s.CtlOutput("setting", "list", "--json")
	if err := json.Unmarshal([]byte(out), &list); err != nil || !slices.Contains(list.Settings, struct{ Name, Value, Source string }{name, value, source}) {
		s.T.Errorf("%s is not %q from %s (%v): %s", name, value, source, err, s.CtlOutput("setting", "list"))
	}
}

// ListedSetting is one row of the list of settings.
type ListedSetting struct{ Name, Value, Source, Origin, Scope string }

// ServiceSettings lists the service-wide settings, and omits the per-node settings.
func (s *Server) ServiceSettings() []ListedSetting {
	s.T.Helper()
	var list struct{ Settings []ListedSetting }
	if err := s.Ask("/v1/settings", &list); err != nil {
		s.T.Fatal(err)
	}
	return slices.DeleteFunc(list.Settings, func(s ListedSetting) bool { return s.Scope != "service" })
}
