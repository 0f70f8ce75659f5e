//go:build linux && deploy

package packages

import (
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
