// Package flaghelp lists the flags of a command as the manual writes them.
package flaghelp

import (
	"flag"
	"fmt"
	"io"
	"strings"
)

// Print is PrintDefaults with two hyphens before each name.
func Print(out io.Writer, flags *flag.FlagSet) {
	var list strings.Builder
	defer flags.SetOutput(flags.Output())
	flags.SetOutput(&list)
	flags.PrintDefaults()
	fmt.Fprint(out, strings.ReplaceAll("\n"+list.String(), "\n  -", "\n  --")[1:])
}
