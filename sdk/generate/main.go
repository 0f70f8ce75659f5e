// Command generate writes the SDKs' types and calls from sdk/schema. Run it from the root of the repository.
package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/rookery-im/rookery/sdk/schema"
)

// banner is the first comment of each generated file.
const banner = "Code generated from sdk/schema/schema.yaml by make sdk-generate. DO NOT EDIT."

// Each language returns its files by their paths from the root.
var languages = []func(*schema.Schema) map[string]string{python, kotlin, dart}

func main() {
	if err := write(); err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
}

func generate() (map[string]string, error) {
	s, err := schema.Load()
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, language := range languages {
		maps.Copy(files, language(s))
	}
	return files, nil
}

func write() error {
	files, err := generate()
	if err != nil {
		return err
	}
	for path, text := range files {
		if err := os.WriteFile(filepath.FromSlash(path), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

var wordStart = regexp.MustCompile(`\B[A-Z]`)

// snake turns replyTo into reply_to.
func snake(name string) string { return strings.ToLower(wordStart.ReplaceAllString(name, "_$0")) }

// pascal turns replyTo and reply_to into ReplyTo.
func pascal(name string) string {
	var out strings.Builder
	for word := range strings.SplitSeq(name, "_") {
		out.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return out.String()
}

// isCallback reports whether a field of Config is a function in the SDKs, and a flag in the C library.
func isCallback(field string) bool {
	return field == "tokenSource" || field == "issuerToken" || field == "credentials"
}
