//go:build linux

package harness

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// StartNginx runs nginx at the address, as a reverse proxy for s. It uses the first nginx configuration on the given
// page of the docs, with only the addresses and file names replaced. The directives listed in the last arguments are
// removed.
func StartNginx(t *testing.T, s *Server, page, address string, without ...string) {
	t.Helper()
	program, _ := exec.LookPath("nginx")
	doc, err := os.ReadFile(Path("docs/" + page))
	if err != nil {
		t.Fatal(err)
	}
	_, site, _ := strings.Cut(string(doc), "```nginx\n")
	site, _, _ = strings.Cut(site, "```")
	for _, directive := range without {
		site = strings.Replace(site, directive, "", 1)
	}
	cert, key := SelfSigned(t)
	dir := t.TempDir()
	site = strings.NewReplacer("listen 443", "listen "+address, "127.0.0.1:8080", s.Address, "/etc/ssl/chat/cert.pem", cert, "/etc/ssl/chat/key.pem", key,
		"/var/cache/rookery-media", filepath.Join(dir, "cache")).Replace(site)
	config := "daemon off; master_process off; pid nginx.pid; events {}\nhttp { access_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		config += kind + "_temp_path .;\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config+site+"}"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(cmp.Or(program, "/usr/sbin/nginx"), "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal("nginx is missing: apt-get install nginx: ", err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
}
