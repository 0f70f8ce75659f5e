package talk

import (
	"fmt"
	"slices"
	"strings"
)

// Command is a parsed input line. Name is empty for a message: Text goes to To, or
// to the open conversation if To is empty.
type Command struct {
	Name, To, Text string
	Number         int // of the message to act on; 0 means the last
}

// verbs are the commands and what follows them.
var verbs = []struct {
	name, follows, what string
}{
	{"to", "NAME", "talk with somebody, or in a #group"},
	{"read", "[NAME]", "mark as read"},
	{"who", "[NAME]", "show a profile, or list your conversations"},
	{"history", "[NAME]", "show the last lines again (line mode)"},
	{"back", "", "take a refused line back into the input"},
	{"drop", "", "remove a refused line"},
	{"name", "NAME", "set your display name"},
	{"block", "NAME", "block a user"},
	{"unblock", "NAME", "unblock a user"},
	{"report", "[#N] WHY", "report a user, with each #N; end with \"and block\" to block"},
	{"addme", "WHO", "who may add you to groups: everyone, contacts or nobody"},
	{"group", "NAME @USER", "create a group, with any number of @USERs"},
	{"channel", "NAME", "create a channel, in which only you post"},
	{"groups", "", "list your groups"},
	{"members", "", "list the members of the open group"},
	{"add", "NAME", "add a user to the open group"},
	{"remove", "NAME", "remove a user from the open group"},
	{"invite", "", "show an invitation to the open group"},
	{"invites", "", "list the open group's invitations"},
	{"revoke", "ID", "revoke an invitation to the open group"},
	{"ban", "NAME", "remove a user from the open group, and keep them out"},
	{"unban", "NAME", "lift a ban"},
	{"bans", "", "list who is banned from the open group"},
	{"join", "INVITATION", "join a group"},
	{"leave", "", "leave the open group"},
	{"send", "PATH [TEXT]", "send a file, with a caption; images are scaled down"},
	{"doc", "PATH [TEXT]", "send a file unchanged"},
	{"save", "[#N] [PATH]", "save the last file, or #N, in ~/Downloads or PATH"},
	{"cancel", "", "stop sending and saving files"},
	{"reply", "[#N] TEXT", "answer the last message that you got, or #N"},
	{"react", "[#N] EMOJI", "react to the last message that you got, or #N"},
	{"unreact", "[#N]", "remove your reaction"},
	{"edit", "[#N] TEXT", "replace the text of your last message, or #N"},
	{"delete", "[#N]", "delete your last message, or #N, for everyone"},
	{"resend", "[#N] [new]", "resend a message that its recipient could not read"},
	{"list", "[NAME]", "show the last lines with their numbers (line mode)"},
	{"more", "[NAME]", "show earlier lines (line mode)"},
	{"chats", "", "list your conversations as the server has them"},
	{"search", "[WORDS]", "search the server's history; omit WORDS for more results"},
	{"clear", "[NAME]", "delete your history of a conversation; it asks first"},
	{"devices", "", "show this device's code, or devices awaiting approval"},
	{"approve", "CODE", "approve your new device, and send it the history"},
	{"share", "DEVICE", "send the history again to the device with that number"},
	{"safety", "[NAME]", "show the encryption and the safety number"},
	{"verify", "NAME", "mark the safety number as compared"},
	{"accept", "NAME", "accept a changed safety number without comparing it"},
	{"reset", "[NAME]", "replace your account key; it asks first"},
	{"recovery", "[new]", "show your vault's state, or create a recovery key"},
	{"recovery", "delete", "delete your vault; it asks first"},
	{"recover", "KEY", "get your account key and history back"},
	{"plaintext", "", "continue unencrypted if the server forbids encryption"},
	{"logout", "[NAME]", "unlink this device and remove its files; it asks first"},
	{"help", "", "keys and commands"},
	{"quit", "", "leave; unsent messages are kept"},
}

// Help lists the commands, one a line, except the hidden ones.
func Help(hidden ...string) []string {
	var lines []string
	for _, v := range verbs {
		if slices.Contains(hidden, v.name) {
			continue
		}
		lines = append(lines, fmt.Sprintf("%-18s %s", strings.TrimSpace("/"+v.name+" "+v.follows), v.what))
	}
	return lines
}

// Parse parses a line that may be a command. A line that begins with // is a
// message, with the first slash removed.
func Parse(line string) (Command, error) {
	if c, ok, err := parseRecovery(line); ok {
		return c, err
	}
	if strings.HasPrefix(line, "//") {
		return Command{Text: line[1:]}, nil
	}
	if !strings.HasPrefix(line, "/") {
		return Command{Text: line}, nil
	}
	name, rest, _ := strings.Cut(strings.TrimSpace(line[1:]), " ")
	rest = strings.TrimSpace(rest)
	switch name {
	case "exit", "q":
		name = "quit"
	case "?":
		name = "help"
	case "group", "channel":
		return parseNewGroup(name, rest)
	case "search", "report", "addme", "revoke":
		if strayKey.MatchString(rest) {
			return Command{}, errStrayKey
		}
		return Command{Name: name, Text: rest}, nil
	case "join":
		return parseJoin(rest)
	case "approve", "share", "verify":
		return parseTrust(name, rest)
	case "send", "doc":
		if rest == "" {
			return Command{}, fmt.Errorf("/%s needs a file, as in /%[1]s ~/cat.jpg", name)
		}
		return Command{Name: name, Text: rest}, nil
	}
	if TakesNumber(name) {
		return parseNumbered(name, rest)
	}
	for _, v := range verbs {
		if v.name != name {
			continue
		}
		if name == "name" {
			if rest == "" {
				return Command{}, fmt.Errorf("/name needs a name")
			}
			return Command{Name: name, Text: rest}, nil
		}
		c := Command{Name: name, To: strings.TrimPrefix(rest, "@")}
		switch {
		case v.follows == "" && rest != "":
			return Command{}, fmt.Errorf("/%s takes no argument", name)
		case v.follows == "NAME" && rest == "":
			return Command{}, fmt.Errorf("/%s needs a name, as in /%s bob", name, name)
		case slices.Contains([]string{"add", "remove", "accept", "ban", "unban"}, name):
			return c, CheckUser(c.To)
		case name == "block" || name == "unblock":
			return c, CheckPeer(c.To)
		case rest != "":
			return c, checkRecipient(c.To)
		}
		return c, nil
	}
	if strings.Contains(name, "/") { // probably a dropped file
		return Command{}, fmt.Errorf("there is no command like that; put /send before a path to send the file, or another / to send the text")
	}
	return Command{}, fmt.Errorf("there is no command /%s; /help lists them, and a line that begins with // is sent as it is", name)
}

// ParseAddressed is Parse for a line that may also begin with @NAME, its recipient.
func ParseAddressed(line string) (Command, error) {
	if !strings.HasPrefix(line, "@") {
		return Parse(line)
	}
	to, text, _ := strings.Cut(line[1:], " ")
	to = strings.TrimRight(to, ":,")
	if err := checkRecipient(to); err != nil {
		return Command{}, err
	}
	if strayKey.MatchString(text) {
		return Command{}, errStrayKey
	}
	if text = strings.TrimSpace(text); text == "" {
		return Command{Name: "to", To: to}, nil
	}
	return Command{To: to, Text: text}, nil
}

// checkRecipient is CheckPeer, and also accepts a #name for Model.Resolve.
func checkRecipient(to string) error {
	if strings.HasPrefix(to, groupSign) {
		return nil
	}
	return CheckPeer(to)
}

// CheckUser says what is wrong with a user id, as docs/protocol.md has it.
func CheckUser(user string) error {
	switch {
	case user == "":
		return fmt.Errorf("a name must not be empty")
	case len(user) > 64:
		return fmt.Errorf("a name has at most 64 characters")
	case IsGroup(user):
		return fmt.Errorf("a name must not begin with g_")
	}
	return checkLetters(user)
}

// CheckPeer is CheckUser, for a user or a group.
func CheckPeer(peer string) error {
	if peer == "" || len(peer) > 64 {
		return CheckUser(peer)
	}
	return checkLetters(peer)
}

func checkLetters(id string) error {
	for _, r := range id {
		if !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || slices.Contains([]rune("+-_.@"), r)) {
			return fmt.Errorf("a name is made of a-z, A-Z, 0-9 and + - _ . @, not of %q", r)
		}
	}
	return nil
}
