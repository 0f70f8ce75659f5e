package settings

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// common lists the settings that most deployments need. Help shows them first.
var common = []string{
	"data", "listen", "admin", "config", "tls-cert", "tls-key", "public-url", "cors-origin", "registration", "gossip", "join", "log-level",
}

const sourcesHelp = `Every flag can also be set as an environment variable or in the --config file:
--drain-timeout 30s, ROOKERY_DRAIN_TIMEOUT=30s, drain-timeout: 30s.
Flags override variables, and variables override the file. For a list, repeat
the flag or separate the values with commas. A rate such as 256/1024 means 256
per second, with bursts of up to 1024. Limits per IP address treat an IPv6 /64
as one address.
`

// WriteHelp writes the help of a command that takes settings. intro holds the
// command's description, usage and examples.
func WriteHelp(w io.Writer, intro string, switches ...Switch) {
	const indent = "        "
	fmt.Fprint(w, intro)
	for _, s := range switches {
		fmt.Fprintf(w, "\n  --%s\n%s", s.Name, comment(s.Doc, indent))
	}
	fmt.Fprint(w, "\nCommon settings:\n")
	all := Settings()
	for _, name := range common {
		s := all[slices.IndexFunc(all, func(s Setting) bool { return s.Name == name })]
		summary, _, _ := strings.Cut(s.Doc, ". ")
		if d := s.Default(); d != "" {
			summary += " (default " + d + ")"
		}
		flag := fmt.Sprintf("  --%-14s", name)
		fmt.Fprint(w, flag, comment(summary, strings.Repeat(" ", len(flag)))[len(flag):])
	}
	fmt.Fprint(w, "\n", sourcesHelp, "\nAll settings, by topic:\n")
	for _, t := range Topics() {
		fmt.Fprintf(w, "\n%s\n", t.Title)
		for _, s := range t.Settings {
			fmt.Fprintf(w, "  --%s\n%s", s.Name, comment(sentence(s), indent))
		}
	}
}
