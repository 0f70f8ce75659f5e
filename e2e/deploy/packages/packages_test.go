//go:build linux && deploy

package packages

import (
	"encoding/xml"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// project is the folder of somebody who uses a package of make release. It lies outside the
// checkout, and its PATH has neither Go nor a C compiler.
type project struct {
	t    *testing.T
	dir  string
	env  []string
	node *harness.Server
}

func newProject(t *testing.T) *project {
	t.Helper()
	if os.Getenv("E2E_RELEASE") == "" {
		t.Fatal("run this test by make release-check")
	}
	p := &project{t: t, dir: t.TempDir(), node: harness.StartServer(t, "--shards", "2")}

	tools := t.TempDir()
	for _, name := range []string{"bash", "dirname", "git", "gzip", "node", "npm", "readlink", "sh", "tar", "uname"} {
		path, err := exec.LookPath(name)
		p.check(errors.Join(err, os.Symlink(path, filepath.Join(tools, name))))
	}
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "ROOKERY_") && !strings.HasPrefix(variable, "CC=") {
			p.env = append(p.env, variable)
		}
	}
	p.env = append(p.env, "PATH="+tools)
	return p
}

func (p *project) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// command prepares a shell's line, which finds the release's folder in $E2E_RELEASE.
func (p *project) command(line string) *exec.Cmd {
	cmd := exec.CommandContext(p.t.Context(), "/bin/sh", "-ec", line)
	cmd.Dir, cmd.Env = p.dir, p.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (p *project) run(line string) string {
	p.t.Helper()
	cmd := p.command(line)
	cmd.Stderr = p.t.Output()
	out, err := cmd.Output()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return strings.TrimSpace(string(out))
}

// copyExample saves a README's first example in a language, with the address of the test's node.
func (p *project) copyExample(readme, language, name string) {
	p.t.Helper()
	page, err := os.ReadFile(harness.Path(readme))
	p.check(err)
	_, example, found := strings.Cut(string(page), "```"+language+"\n")
	if !found {
		p.t.Fatalf("%s has no example in %s", readme, language)
	}

	example, _, _ = strings.Cut(example, "```")
	example = strings.ReplaceAll(example, "127.0.0.1:8080", p.node.Address)
	path := filepath.Join(p.dir, name)
	p.check(errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(example), 0o644)))
}

// expectEcho starts a bot, and requires its encrypted answer to "hello".
func (p *project) expectEcho(line, answer string) {
	p.t.Helper()
	bot := p.command(line)
	bot.Stdout, bot.Stderr = p.t.Output(), p.t.Output()
	p.check(bot.Start())
	p.t.Cleanup(func() { _ = bot.Wait() }) // the test's context has killed it

	harness.Register(p.t, p.node, "alice", "correct horse")
	observer := &harness.REST{Base: "http://" + p.node.Address, HTTP: &http.Client{Timeout: harness.WaitTimeout}}
	observer.SignUp(p.t, "observer", "")
	harness.Within(p.t, 4*harness.WaitTimeout, "the bot has published its keys", func() error {
		var found struct {
			Devices []struct{ Certificate string }
		}
		if err := observer.Call(p.t.Context(), "POST", "/v1/identities", `{"users":["echo"]}`, &found); err != nil {
			return err
		}
		if len(found.Devices) == 0 || found.Devices[0].Certificate == "" {
			return errors.New("it has none")
		}
		return nil
	})

	alice := harness.NewTalker(p.t, p.node, "alice", harness.CurrentProgram(p.t, "talker"))
	alice.Do("say", "echo", "hello")
	alice.Reads(answer)
}

func (p *project) expectVersion(got string) {
	p.t.Helper()
	// Python writes 0.5.0-dev.1 as 0.5.0.dev1.
	want := os.Getenv("E2E_VERSION")
	if got != want && got != strings.Replace(want, "-dev.", ".dev", 1) {
		p.t.Errorf("the package has version %s, and the server %s", got, want)
	}
}

func TestPackageForNode(t *testing.T) {
	p := newProject(t)
	p.run(`npm init -y && npm install --prefer-offline --no-audit --no-fund "$E2E_RELEASE"/rookery-client-*.tgz`)
	p.expectVersion(p.run(`node -p 'require("@rookery/client/package.json").version'`))
	if script := p.run(`node -p 'fs.readFileSync(require.resolve("@rookery/client/rookery-chat.js"), "utf8")'`); !strings.Contains(script, "customElements") {
		t.Error("the package lacks the element's script")
	}

	p.copyExample("web/client/README.md", "js", "bot.mjs")
	p.expectEcho("exec node bot.mjs", "You said: hello")
}

// There is no index here to fetch setuptools from, so pip uses the one that is installed.
const (
	pipInstall = `"$PYTHON" -m pip install -q --root-user-action ignore --no-index --no-build-isolation --no-cache-dir --upgrade --target site `
	python     = `PYTHONPATH=site exec "$PYTHON" -S `
)

func TestPackageForPython(t *testing.T) {
	p := newProject(t)
	p.run(pipInstall + `--find-links "$E2E_RELEASE" --pre --only-binary rookery rookery`)
	p.expectVersion(p.run(python + `-c 'import rookery; print(rookery.__version__)'`))

	p.copyExample("sdk/python/README.md", "python", "bot.py")
	p.expectEcho(python+"bot.py", "hello")
}

// pip compiles the library if it can. Otherwise a backend still gets the server API, and a client learns what is missing.
func TestPackageForPythonFromSource(t *testing.T) {
	checkout := harness.Path(".")
	for name, source := range map[string]string{
		"git":   `'git+file://` + checkout + `#subdirectory=sdk/python'`,
		"sdist": `"$E2E_RELEASE"/rookery-[0-9]*.tar.gz`,
	} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t)
			p.copyExample("sdk/python/README.md", "python", "bot.py")
			withCompilers := "PATH='" + os.Getenv("PATH") + "' "
			expectFailure := func(cause string) {
				t.Helper()
				p.run(python + `-c 'import rookery.server, rookery.webhooks'`)
				out, err := p.command(python + "bot.py").CombinedOutput()
				if err == nil || !strings.Contains(string(out), "LibraryError") || !strings.Contains(string(out), cause) {
					t.Errorf("the bot ended with %v, want a LibraryError that names %q:\n%s", err, cause, out)
				}
			}

			p.run(pipInstall + source)
			expectFailure("lacked Go and a C compiler")

			p.run(withCompilers + "CC=broken-compiler " + pipInstall + source)
			expectFailure("broken-compiler")

			p.run(withCompilers + pipInstall + source)
			p.expectEcho(python+"bot.py", "hello")
		})
	}
}

// Maven Central is out of reach here, so the class path has the POM's dependencies from the compiler's folder.
func TestPackageForKotlin(t *testing.T) {
	p := newProject(t)
	var pom struct {
		Version      string   `xml:"version"`
		Dependencies []string `xml:"dependencies>dependency>artifactId"`
	}
	name := filepath.Join(os.Getenv("E2E_RELEASE"), "rookery-"+os.Getenv("E2E_VERSION"))
	text, err := os.ReadFile(name + ".pom")
	p.check(errors.Join(err, xml.Unmarshal(text, &pom)))
	p.expectVersion(pom.Version)

	kotlin := os.Getenv("KOTLIN_TOOLS") + "/libexec/kotlin"
	classPath := name + ".jar"
	for _, artifact := range pom.Dependencies {
		classPath += ":" + kotlin + "/lib/" + artifact + ".jar"
	}
	p.env = append(p.env, "KOTLIN_HOME="+kotlin, "libs="+classPath, "JAVA_HOME="+os.Getenv("KOTLIN_TOOLS")+"/lib/jvm")

	p.copyExample("sdk/kotlin/README.md", "kotlin", "Echo.kt")
	p.run(`"$KOTLIN_HOME/bin/kotlinc" -J-XX:TieredStopAtLevel=1 -cp "$libs" Echo.kt -d echo.jar`)
	p.expectEcho(`exec "$JAVA_HOME/bin/java" -cp "$libs:echo.jar" EchoKt http://`+p.node.Address, "You said: hello")
}

func TestPackageForDart(t *testing.T) {
	p := newProject(t)
	p.env = append(p.env, "CI=true")
	p.run(`tar -xzf "$E2E_RELEASE"/rookery-dart-*.tar.gz`)
	p.copyExample("sdk/dart/README.md", "yaml", "echo/pubspec.yaml")
	p.copyExample("sdk/dart/README.md", "dart", "echo/main.dart")

	const dart = `cd echo && exec "$DART_SDK/bin/dart" --suppress-analytics `
	_, resolved, _ := strings.Cut(p.run(dart+"pub get --offline"), "+ rookery ")
	version, _, _ := strings.Cut(resolved, " ")
	p.expectVersion(version)
	p.expectEcho(dart+"run main.dart", "You said: hello")
}
