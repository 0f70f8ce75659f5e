package screen

import (
	"strings"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/talk"
)

// HelpRows is the help, a row each.
func HelpRows(signs Signs, hidden ...string) []string {
	var rows []string
	row := func(what, does string) {
		const column = 19
		rows = append(rows, what+strings.Repeat(" ", column-plain.Text(what).Width())+does)
	}
	row("Enter", "send")
	row("Alt-Enter, Ctrl-J", "a new line")
	row("Tab, Ctrl-N", "next conversation")
	row("Shift-Tab, Ctrl-P", "previous conversation")
	row("PgUp, PgDn, End", "scroll; End is the newest")
	row("Ctrl-T", "take a refused line back into the input")
	row("F1, or ? alone", "this help; Esc closes it")
	row("Ctrl-C", "leave")
	rows = append(rows, "")
	row(signs.Queued, "kept here, not sent yet")
	row(signs.Sent, "sent: on the server's disk")
	row(signs.Delivered, "delivered: on a device there")
	row(signs.Read, "read")
	row(signs.Unreadable, "a recipient could not read it; /resend repeats it")
	row(signs.Failed, "not sent, or no receipt; the line below says why")
	rows = append(rows, "")
	rows = append(rows, talk.Help(hidden...)...)
	return append(rows, "//text             send text that begins with /")
}

// OverlayRows is what covers the conversation: the listing, or else the help.
func OverlayRows(v View) []string {
	if v.Listing == nil {
		return HelpRows(v.Signs, v.Hidden...)
	}
	var rows []string
	for _, line := range v.Listing {
		for _, part := range plain.Wrap(plain.Clean(line), max(1, v.Width-1)) {
			rows = append(rows, string(part))
		}
	}
	return append(rows, "", "Esc closes this")
}

// help covers everything below the bar.
func help(v View) []string {
	all := OverlayRows(v)
	first := max(0, min(v.HelpRow, len(all)-(v.Height-1)))
	var rows []string
	if last := first + v.Height - 2; last > first && last < len(all)-1 {
		all[last] = "(more: PgDn)"
	}
	for _, r := range all[first:] {
		rows = append(rows, string(plain.Cut(plain.Text(" "+r), v.Width)))
	}
	return rows
}
