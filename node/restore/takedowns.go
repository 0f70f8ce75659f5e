package restore

import (
	"bufio"
	"fmt"
	"os"
	"strings"

	"github.com/rookery-im/rookery/internal/ident"
)

const maxTakedownLines = 1_000_000

// ReadTakedowns reads Options.TakenDown from a file with one media id on each line.
func ReadTakedowns(path string) (ids []string, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	for n := 1; lines.Scan(); n++ {
		if n > maxTakedownLines {
			return nil, fmt.Errorf("it has more than %d lines", maxTakedownLines)
		}
		id := strings.Trim(lines.Text(), "\ufeff \t")
		if id == "" {
			continue
		}
		if err := ident.CheckMediaID(id); err != nil {
			return nil, fmt.Errorf("line %d %w", n, err)
		}
		ids = append(ids, id)
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("read one media id from each line: %w", err)
	}
	return ids, nil
}
