package settings

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/rookery-im/rookery/internal/redact"
)

// YAML returns a file that reproduces the configuration. Comments give each setting's meaning and
// source. A default is commented out if setting it explicitly would change the behaviour.
func (e *Effective) YAML() (string, error) {
	return e.print("It is a valid configuration file.", identity)
}

// RedactedYAML is YAML without the secrets of URLs. If it hides one, Load refuses the result.
func (e *Effective) RedactedYAML() (string, error) {
	if !e.HasSecrets() {
		return e.YAML()
	}
	return e.print("Parts of URLs are hidden; --show-secrets prints a valid configuration file.", redact.IfURL)
}

// HasSecrets reports whether a URL has parts that may be secret.
func (e *Effective) HasSecrets() bool {
	return slices.ContainsFunc(Settings(), func(s Setting) bool {
		return slices.ContainsFunc(s.kind.show(&e.Config), func(text string) bool { return redact.IfURL(text) != text })
	})
}

func (e *Effective) print(remark string, display func(string) string) (string, error) {
	return render("# The effective configuration, printed by `rookery config`. "+remark+"\n",
		func(s Setting) (string, error) {
			if s.notInFile {
				return comment(s.Doc+": "+lines(s, &e.Config)+" ("+e.origin(s)+"). Cannot be set in a file.", "# "), nil
			}
			entry, err := entry(s, &e.Config, display)
			origin := e.origin(s)
			if origin == "default" {
				origin = "the default"
				if s.differsIfStated() {
					entry = comment(entry, "#")
				}
			}
			return comment(sentence(s), "# ") + "# From: " + origin + "\n" + entry, err
		})
}

// Template returns a file with every setting at its default, commented out.
func Template() (string, error) {
	defaults := Default()
	return render("# Rookery configuration. Every setting is at its default; uncomment a line to change it.\n",
		func(s Setting) (string, error) {
			if s.notInFile {
				return "", nil
			}
			entry, err := entry(s, &defaults, identity)
			return comment(sentence(s), "# ") + comment(entry, "#"), err
		})
}

func render(head string, one func(Setting) (string, error)) (string, error) {
	var b strings.Builder
	b.WriteString(head)
	for _, t := range Topics() {
		var part strings.Builder
		for _, s := range t.Settings {
			text, err := one(s)
			if err != nil {
				return "", fmt.Errorf("print %s: %w", s.Name, err)
			}
			if text != "" {
				part.WriteString("\n" + text)
			}
		}
		if part.Len() > 0 {
			fmt.Fprintf(&b, "\n# ---- %s ----\n%s", t.Title, part.String())
		}
	}
	return b.String(), nil
}

// sentence describes a setting, its values and its default.
func sentence(s Setting) string {
	text := s.Doc + ". Values: " + s.kind.values
	if d := s.Default(); d != "" {
		text += "; default " + d
	}
	if s.Scope == Service {
		text += ". If unset, the node inherits the cluster's value"
	}
	return text + "."
}

// Default returns the default as text, or "" if there is none.
func (s Setting) Default() string {
	defaults := Default()
	return lines(s, &defaults)
}

func lines(s Setting, c *Config) string { return strings.Join(s.kind.show(c), ", ") }

// entry returns the YAML line of a setting.
func entry(s Setting, c *Config, display func(string) string) (string, error) {
	value := &yaml.Node{Kind: yaml.SequenceNode}
	for _, text := range s.kind.show(c) {
		n := &yaml.Node{Kind: yaml.ScalarNode, Value: display(text)}
		if s.kind.quoted {
			n.Tag = "!!str" // quoted where it would look like something else
		}
		value.Content = append(value.Content, n)
	}
	value.Style = yaml.FlowStyle // on one line, which can be commented out
	if !s.kind.list {
		value = value.Content[0]
	}
	var b bytes.Buffer
	out := yaml.NewEncoder(&b)
	out.SetIndent(2)
	err := out.Encode(&yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: s.Name}, value}})
	if err == nil {
		err = out.Close()
	}
	return b.String(), err
}

// comment wraps text at 80 columns and puts mark before each line. With the mark "#" it comments
// out YAML and does not wrap.
func comment(text, mark string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		for len(line)+len(mark) > 80 {
			cut := strings.LastIndexByte(line[:81-len(mark)], ' ')
			if cut <= 0 || mark == "#" {
				break
			}
			b.WriteString(mark + line[:cut] + "\n")
			line = line[cut+1:]
		}
		b.WriteString(mark + line + "\n")
	}
	return b.String()
}
