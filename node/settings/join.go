package settings

import "strings"

func joining() []Setting {
	return []Setting{{
		Name: "init-cluster", Scope: Machine, Doc: "Make this node the first of a cluster that others join with tokens, at this address. Gossip uses port 7946 or the given one, and peer the next. Needed at one start only (see docs/operators/cluster.md)",
		kind: text(func(c *Config) *string { return &c.Node.Place.Init }, "an IP address such as 10.0.0.1"),
	}, {
		Name: "join-token", Scope: Machine, Doc: "Join a cluster with a token from rookery ctl join-token. Needed at the first start only, and never printed or logged",
		kind: hidden(func(c *Config) *string { return &c.Node.Place.JoinToken }, "a token"),
	}}
}

// hidden is the kind of a secret. It shows only that it is set.
func hidden(at field[string], values string) kind {
	return quoted(scalar(at, form[string]{values, func(s string) (string, error) { return s, nil }, func(s string) string {
		if s == "" {
			return ""
		}
		return "(hidden)"
	}}))
}

// checkEmptyToken refuses --join-token "$TOKEN" with an unset variable, which would create a cluster.
func (l *loader) checkEmptyToken() Faults {
	if from := l.from["join-token"]; strings.HasPrefix(from.spelling, "-") && l.Config.Node.Place.JoinToken == "" {
		return Faults{{Settings: []string{"join-token"}, text: from.spelling + ": the token is empty; `rookery ctl join-token` prints one"}}
	}
	return nil
}
