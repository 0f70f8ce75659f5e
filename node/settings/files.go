package settings

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/reread"
)

// This file looks at the files that the settings name, any of which may be a pipe or on a mount that hangs.

var (
	errHangs = errors.New("cannot be read in time; its file system may be hung")
	errPipe  = errors.New("can be read only once")
)

// fileProbe looks at files without waiting for good. The copies of a Config share one.
type fileProbe struct {
	hung sync.Map // the paths for which a call is still in the kernel
}

// unlessHung gives up on a call that uses a path. Until that call returns, further ones fail at once.
func (p *fileProbe) unlessHung(path string, wait time.Duration, call func() error) error {
	if p == nil { // the Config is a literal
		p = new(fileProbe)
	}
	if _, isHung := p.hung.Load(path); !isHung {
		var err error
		done := make(chan struct{})
		go func() {
			defer close(done)
			err = call()
		}()
		select {
		case <-done:
			return err
		case <-time.After(wait):
		}

		p.hung.Store(path, true)
		go func() {
			<-done
			p.hung.Delete(path)
		}()
	}
	return fmt.Errorf("%s %w", path, errHangs)
}

// tryOpen opens a regular file. It leaves a pipe or a device alone, and returns errPipe.
func (p *fileProbe) tryOpen(file string) error {
	return p.unlessHung(file, reread.Patience, func() error {
		info, err := os.Stat(file)
		switch {
		case err != nil:
			return err
		case info.IsDir():
			return fmt.Errorf("%s is a directory, not a file", file)
		case !info.Mode().IsRegular():
			return errPipe
		}
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		return f.Close()
	})
}

// readable returns why a file cannot be read. An empty name is no error, and a pipe is left to Start.
func (p *fileProbe) readable(file string) error {
	if file == "" {
		return nil
	}
	if err := p.tryOpen(file); !errors.Is(err, errPipe) {
		return err
	}
	return nil
}

// isRegular reports whether a file can be read now, and again later.
func (p *fileProbe) isRegular(file string) bool { return file != "" && p.tryOpen(file) == nil }

// namedFiles returns every file that the settings name, by setting. Some are empty.
func (c *Config) namedFiles() map[string]string {
	files := map[string]string{}
	for _, s := range rows() {
		if s.content != nil {
			files[s.Name] = c.FilePath(s.Name)
		} else if s.kind.isFile && !s.notInFile {
			files[s.Name] = s.value(c).String()
		}
	}
	return files
}

// logPipes tells why a start may wait.
func (c *Config) logPipes() {
	for setting, file := range c.namedFiles() {
		if file != "" && errors.Is(c.files.tryOpen(file), errPipe) {
			c.Log.Info("this file is a pipe, so startup waits until another process writes to it", "setting", setting, "file", file)
		}
	}
}

// dropUnusableFiles clears the service's files that are missing, damaged or hang, so that only their features
// fail. It keeps those without which the node could serve no client, so that it is started again.
func (c *Config) dropUnusableFiles() {
	c.unusable = map[string]error{}
	for name, path := range c.ServiceFiles() {
		servesClients := name == "issuer-keys" || name == "webhook-secret-file" && c.BeforeSend.URL != ""
		if err := c.CheckServiceFile(name); err != nil && !servesClients {
			*path, c.unusable[name] = "", err
		}
	}
}

func (c *Config) checkServiceFiles() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(c.ServiceFiles())) {
		errs = append(errs, c.CheckServiceFile(name))
	}
	return errors.Join(errs...)
}

// CheckServiceFile reads and parses the file of a setting, unless it is a pipe.
func (c *Config) CheckServiceFile(name string) error {
	path := c.FilePath(name)
	if !c.files.isRegular(path) {
		return Blame(name, c.files.readable(path))
	}
	return row(name).content(name, path)
}

// parsedBy returns the content of a row whose file a function reads.
func parsedBy[T any](read func(path string) (T, error)) func(setting, path string) error {
	return func(setting, path string) error {
		_, err := read(path)
		return Blame(setting, err)
	}
}

func checkCredential(setting, path string) error {
	_, err := ReadCredential(setting, path)
	return err
}

// hasPipe reports whether one of the service's files can be read only once.
func (c *Config) hasPipe() bool {
	for name := range c.ServiceFiles() {
		if path := c.FilePath(name); path != "" && !c.files.isRegular(path) {
			return true
		}
	}
	return false
}

// ReadCredential reads a file with one key. Its errors never quote the content.
func ReadCredential(setting, path string) (string, error) {
	data, err := plaintext.ReadFile(path, 4096)
	if err != nil {
		return "", fmt.Errorf("%s: %w", setting, err)
	}
	key := plaintext.Trim(string(data))
	if key == "" || strings.ContainsAny(key, "\r\n") {
		return "", fmt.Errorf("%s: %s must contain only the key, on one line", setting, path)
	}
	return key, nil
}

// WithoutPipes makes the files that are pipes, or that hang, read as empty. Opening one could stop the loop for good.
func (c *InForce) WithoutPipes() *InForce {
	safe := *c
	for _, path := range safe.ServiceFiles() {
		if *path == "" {
			continue
		}
		if err := c.files.tryOpen(*path); errors.Is(err, errPipe) || errors.Is(err, errHangs) {
			*path = os.DevNull
		}
	}
	return &safe
}
