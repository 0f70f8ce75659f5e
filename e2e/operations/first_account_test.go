//go:build linux

package operations

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

var printedLink = regexp.MustCompile(`http://\S+/#/register/(\w+)`)

// `make cluster` opens registration with a flag, for one run only. After a restart without that flag, each node requires an
// invitation and prints an invitation link. Each link works at any node until the first account exists.
func TestTheFirstAccountOfACluster(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--shards=2")
	for _, s := range c.Nodes {
		s.DefaultRegistration = true
	}
	c.RestartAllAs(harness.Binary())

	var links []string
	for _, s := range c.Nodes {
		harness.Eventually(t, "the node prints a link", func() error {
			match := printedLink.FindStringSubmatch(s.Logged())
			if match == nil {
				return errors.New("it has printed none")
			}
			links = append(links, match[0])
			return nil
		})
		if status := s.Register("stranger"); status != http.StatusForbidden {
			t.Errorf("a registration without an invitation got %d", status)
		}
	}

	harness.NewREST(c.Nodes[2].Address, "").SignUp(t, "alice", links[0])
	for i, s := range c.Nodes {
		s.ExpectStatus(http.StatusForbidden, "POST /v1/users", "", fmt.Sprintf(`{"user":"bob","password":"correct horse","invite":%q}`, links[i]))
		if code := printedLink.FindStringSubmatch(links[i])[1]; strings.Count(s.Logged(), code) != 1 {
			t.Errorf("node %d has logged its link besides printing it", i+1)
		}
	}
}
