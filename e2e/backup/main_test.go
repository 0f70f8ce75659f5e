//go:build linux

package backup

import (
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
