// Package screen draws a talk.Model as rows of text: for a terminal of any
// size, with as much as fits. It is pure; the same model, view and size give
// the same rows.
//
//	alice · 127.0.0.1:8080                                   online   bar
//	• bob              2│bob · Robert · typing…                       head
//	  carol             │──────────────────────────────
//	  list              │14:02     bob  hello                         timeline
//	                    │14:03 ✓✓◉ you  hi there
//	                    │──────────────────────────────
//	                    │> what is typed                              input
//	F1 help · Tab next conversation · Alt-Enter new line              foot
//
// Text from other users is rightmost in its row, so that nothing shifts if the
// terminal draws an emoji wider than expected.
//
// Only the terminal's sixteen standard colours are used, so they suit light and dark
// backgrounds. A colour never carries information that a sign or word does not.
package screen
