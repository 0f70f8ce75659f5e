package chat

import (
	"fmt"
	"strings"

	"github.com/rookery-im/rookery/internal/plaintext"
)

// maxSecretFile has room for the longest token in UTF-16.
const maxSecretFile = 1 << 20

// readSecret reads the first line of --password-file or --token-file.
func readSecret(path string) (string, error) {
	path, err := plaintext.Path(path)
	if err != nil {
		return "", err
	}
	data, err := plaintext.ReadFile(path, maxSecretFile)
	if err != nil {
		return "", err
	}
	line, _, _ := strings.Cut(string(data), "\n")
	if line = strings.TrimSuffix(line, "\r"); line == "" {
		return "", fmt.Errorf("read %s: its first line is empty", path)
	}
	return line, nil
}
