package talk

import (
	"errors"
	"regexp"
	"strings"
)

const keyGroup = `[0-9A-Za-z]{4}`

var errStrayKey = errors.New("not sent: that looks like a recovery key; start the line with /recover")

var (
	// strayKey matches a line that was meant for /recover, and would be sent as a message.
	strayKey = regexp.MustCompile(`(?i)^\s+/recover\s|^\W*(recover\s+)?` + keyGroup + `(-` + keyGroup + `){7}\W*$`)
	// partOfKey matches an input from the moment that a key is being typed.
	partOfKey = regexp.MustCompile(`(?i)^\s*/rec|^\W*(/\w+\s+)?` + keyGroup + `(-` + keyGroup + `){2}|` + keyGroup + `(-` + keyGroup + `){7}`)
)

// MayHoldKey reports whether an input may hold a recovery key, and so must not be saved as a draft.
func MayHoldKey(input string) bool { return partOfKey.MatchString(input) }

// parseRecovery parses "/recover KEY" and "/recovery [new|delete [NAME]]". It reports whether the
// line is one of those, or a stray key. Its errors never repeat the line.
func parseRecovery(line string) (c Command, ok bool, err error) {
	words := append(strings.Fields(line), "", "", "")
	switch {
	case strayKey.MatchString(line) && !strings.HasPrefix(line, "/recover"):
		return c, true, errStrayKey
	case !strings.HasPrefix(line, "/"):
		return c, false, nil
	case words[0] == "/recover" && words[1] == "":
		return c, true, errors.New("/recover needs your recovery key, which has 8 groups of 4 characters")
	case words[0] == "/recover":
		return Command{Name: "recover", Text: strings.TrimSpace(line[len(words[0]):])}, true, nil
	case words[0] != "/recovery":
		return c, false, nil
	case words[1] != "" && words[1] != "new" && words[1] != "delete" || words[3] != "":
		return c, true, errors.New("/recovery takes new or delete; to enter a key, type /recover KEY")
	}
	return Command{Name: "recovery", Text: words[1], To: words[2]}, true, nil
}
