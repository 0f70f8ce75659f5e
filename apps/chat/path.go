package chat

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/rookery-im/rookery/internal/plaintext"
)

// pathBytes bounds the search for the end of a path that has no quotes.
const pathBytes = 4096

// shellWord splits off the first word as a shell would, with its quotes and, if escapes is
// set, its backslashes removed. Terminals write a dropped file's path that way.
func shellWord(s string, escapes bool) (word, rest string, ok bool) {
	var b strings.Builder
	var quote byte
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '\\' && escapes && i+1 < len(s) && (quote == 0 || quote == '"' && strings.IndexByte("\"\\$`", s[i+1]) >= 0):
			i++
			b.WriteByte(s[i])
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote == 0 && (c == ' ' || c == '\n'):
			return b.String(), strings.TrimSpace(s[i:]), true
		default:
			b.WriteByte(c)
		}
	}
	return b.String(), "", quote == 0
}

func firstPath(s string) (word, rest string, ok bool) { return shellWord(s, os.PathSeparator != '\\') }

// expand resolves a leading ~ or a file: URL, and removes typographic quotes.
func expand(path string) (string, error) {
	path = plaintext.Trim(path)
	if u, err := url.Parse(path); err == nil && u.Scheme == "file" && (u.Host == "" || u.Host == "localhost") {
		if local := strings.TrimPrefix(u.Path, "/"); filepath.VolumeName(local) != "" {
			return local, nil
		}
		return u.Path, nil
	}
	return plaintext.Path(path)
}

// fileToSend splits "PATH [caption]". The path is the longest run of words that names a
// file as it is written, or else the first word as a shell would read it.
func fileToSend(s string) (path, caption string, err error) {
	for end := min(len(s), pathBytes); end > 0 && path == ""; end = strings.LastIndexAny(s[:end], " \n") {
		if p, err := expand(s[:end]); err == nil && isFile(p) {
			path, caption = p, strings.TrimSpace(s[end:])
		}
	}
	if path == "" {
		word, rest, ok := firstPath(s)
		if !ok {
			word = s
		}
		if path, err = expand(word); err != nil {
			return "", "", err
		}
		if info, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
			return "", "", fmt.Errorf("there is no file %s", path)
		} else if err != nil {
			return "", "", err
		} else if !info.Mode().IsRegular() {
			return "", "", fmt.Errorf("%s is a folder or a device, not a file", path)
		}
		caption = rest
	}
	// If several files were dropped, the others' paths must not go out as a caption.
	if word, _, _ := firstPath(caption); word != "" {
		if p, err := expand(word); err == nil && filepath.IsAbs(p) && isFile(p) {
			return "", "", errors.New("send one file at a time")
		}
	}
	return path, caption, nil
}

// placeToSave reads the argument of /save: a folder that exists, or the path of a new
// file. The default is ~/Downloads, because a name that a peer chose, such as Makefile,
// could do harm in the working directory.
func placeToSave(s string) (path string, isFolder bool, err error) {
	if s == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", false, fmt.Errorf("%w; give a folder, as in /save /tmp", err)
		}
		path = filepath.Join(home, "Downloads")
		return path, true, os.MkdirAll(path, 0o700)
	}
	if path, err = expand(s); err == nil && isDir(path) {
		return path, true, nil
	}
	if word, rest, ok := firstPath(s); ok && rest == "" && word != "" {
		s = word
	}
	if path, err = expand(s); err != nil || isDir(path) {
		return path, true, err
	}
	folder := filepath.Dir(path)
	if os.IsPathSeparator(s[len(s)-1]) {
		folder = path
	}
	if !isDir(folder) {
		return "", false, fmt.Errorf("there is no folder %s", folder)
	}
	return path, false, nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
