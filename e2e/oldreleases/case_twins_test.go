//go:build linux

package oldreleases

import (
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Accounts of the first release keep working, including twins: accounts whose ids differ only in case. After the
// upgrade, no new twin of an account can register, and a login accepts an id in any letter case.
func TestCaseTwins(t *testing.T) {
	t.Parallel()
	s := harness.NewServer(t, "--rate-login", "100000/100000", "--fruitless-per-address", "1000000", "--shards", "8") // as the first release names them
	s.Begin = harness.Running(harness.FirstRelease.Server(t))
	s.Restart()
	s.People(1, "Olga", "G_old")
	for _, user := range []string{"marta", "Marta", "Ines", ".."} {
		s.ExpectStatus(201, "POST /v1/users", "", harness.Credentials(user, "password of "+user))
	}
	s.Stop()
	s.Begin = harness.Running(harness.Binary())
	s.Restart()

	for _, twin := range []string{"olga", "OLGA", "MARTA", "G_OLD"} {
		s.ExpectStatus(409, "POST /v1/users", "", harness.Credentials(twin, harness.Password))
	}
	s.ExpectLogin("marta", "password of marta", "marta")
	s.ExpectLogin("Marta", "password of Marta", "Marta")
	s.ExpectStatus(401, "POST /v1/devices", "", harness.Credentials("Marta", "password of marta"))
	s.ExpectStatus(401, "POST /v1/devices", "", harness.Credentials("MARTA", "password of marta")) // it could be either
	ines := s.ExpectLogin("iNES", "password of Ines", "Ines")
	s.ExpectStatus(201, "POST /v1/tokens", "", `{"user":"ines","device":1,"password":"password of Ines"}`)
	s.ExpectLogin("..", "password of ..", "..")
	s.Ctl("user", "delete", "..", "--yes")
	for _, user := range []string{".", "..", "märta"} {
		s.ExpectStatus(400, "POST /v1/users", "", harness.Credentials(user, harness.Password))
	}

	s.Kill()
	s.Restart()
	s.ExpectStatus(409, "POST /v1/users", "", harness.Credentials("ines", harness.Password))
	s.ExpectStatus(204, "DELETE /v1/users/Ines", ines, `{"password":"password of Ines"}`)
	s.ExpectStatus(201, "POST /v1/users", "", harness.Credentials("INES", harness.Password))
	s.ExpectLogin("Ines", harness.Password, "INES")
}
