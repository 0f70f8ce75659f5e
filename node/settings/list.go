package settings

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/internal/redact"
	"github.com/rookery-im/rookery/transport/admin"
)

// Of describes the configuration of a node inside another program, for its Config.Settings.
func Of(c Node) *Effective {
	e := &Effective{Config: Default()}
	e.Config.Node = c
	return e
}

func find(typed string) (Setting, error) {
	if s, known := byName(Settings())[typed]; known {
		return s, nil
	}
	return Setting{}, errors.New(unknown("unknown setting", redact.URL(typed), slices.Collect(maps.Keys(rowsByName()))))
}

// Name implements SettingTable.
func (*Effective) Name(typed string) (string, error) {
	s, err := find(typed)
	return s.Name, err
}

// Encode implements SettingTable.
func (*Effective) Encode(name, text string) (string, error) {
	s, err := find(name)
	if err != nil {
		return "", err
	}
	g, c := given{setting: s, texts: []string{text}}, Default()
	if s.kind.list {
		g.texts = split(text)
	}
	texts, _, err := g.tidy()
	if err == nil {
		err = s.readWhole(&c, texts)
	}
	if err == nil && s.checkShared != nil && texts[0] != "" {
		err = s.checkShared(texts[0])
	}
	if err != nil {
		problem := err.Error()
		for _, t := range texts {
			problem = strings.ReplaceAll(problem, show(t), show(redact.URL(t)))
		}
		return "", errors.New(problem)
	}
	value, err := json.Marshal(s.kind.field(&c))
	return string(value), err
}

// with returns the configuration with values of the cluster that the node has applied.
func (e *Effective) with(cluster map[string]string) *Effective {
	with := *e
	for name, value := range cluster {
		_ = setField(with.Config.serviceField(name), value) // the node has done the same
	}
	return &with
}

// SharedWith implements SettingTable.
func (e *Effective) SharedWith(cluster map[string]string) map[string]string {
	return e.with(cluster).Shared()
}

// List implements SettingTable.
func (e *Effective) List(cluster map[string]string) (all []admin.Setting) {
	c := &e.with(cluster).Config
	for _, s := range Settings() {
		source := "default"
		switch w, given := e.from[s.Name]; {
		case cluster[s.Name] != "":
			source = "cluster"
		case e.repeatsDefault(s):
		case w.place != "":
			source = "file"
		case strings.HasPrefix(w.spelling, prefix):
			source = "variable"
		case given:
			source = "flag"
		case lines(s, c) != s.Default() && !e.fitted[s.Name]:
			source = "program"
		}
		all = append(all, admin.Setting{Name: s.Name, Value: forDisplay(s, c), Source: source, Scope: string(s.Scope), Live: s.Live()})
	}
	return all
}

// inForce returns the value that the node obeys. The default of registration depends on other settings.
func (s Setting) inForce(c *Config) []string {
	if s.Name == "registration" {
		return []string{c.Node.RegistrationMode()}
	}
	return s.kind.show(c)
}

// forDisplay returns a value as it may be listed or logged.
func forDisplay(s Setting, c *Config) string {
	texts := s.inForce(c)
	for i, text := range texts {
		texts[i] = redact.IfURL(text)
	}
	return strings.Join(texts, ",")
}

// readWhole refuses a URL that was copied from a display. It may be valid, and every call to it would fail.
func (s Setting) readWhole(c *Config, texts []string) error {
	if slices.ContainsFunc(texts, redact.IsHidden) {
		return errors.New("a part of the URL is hidden; give the complete URL, which rookery config --show-secrets prints")
	}
	return s.kind.read(c, texts)
}
