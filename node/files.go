package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/reread"
	"github.com/rookery-im/rookery/internal/signing"
	"github.com/rookery-im/rookery/transport/auth/keyset"
)

// This file looks at the files that the settings name, any of which may be a pipe or on a mount that hangs.

var (
	errHangs = errors.New("gives no answer; its mount may hang")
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
			return fmt.Errorf("%s is a folder, not a file", file)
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
	files := map[string]string{
		"tls-cert": c.TLSCert, "tls-key": c.TLSKey,
		"cluster-key": c.Place.Key, "node-cert": c.Place.Cert, "node-key": c.Place.CertKey, "node-ca": c.Place.CA, "cluster-secret-file": c.Place.SecretFile,
		"admin-token-file": c.AdminLock.TokenFile, "admin-tls-cert": c.AdminLock.TLSCert, "admin-tls-key": c.AdminLock.TLSKey,
	}
	for setting := range c.serviceFiles() {
		files[setting] = c.filePath(setting)
	}
	return files
}

// logPipes tells why a start may wait.
func (c *Config) logPipes() {
	for setting, file := range c.namedFiles() {
		if file != "" && errors.Is(c.files.tryOpen(file), errPipe) {
			c.Log.Info("this file is a pipe, so the start waits for its writer", "setting", setting, "file", file)
		}
	}
}

// dropUnusableFiles clears the service's files that are missing, damaged or hang, so that only their features
// fail. It keeps those without which the node could serve no client, so that it is started again.
func (c *Config) dropUnusableFiles() {
	c.unusable = map[string]error{}
	for name, path := range c.serviceFiles() {
		servesClients := name == "issuer-keys" || name == "webhook-secret-file" && c.BeforeSend.URL != ""
		if err := c.checkServiceFile(name); err != nil && !servesClients {
			*path, c.unusable[name] = "", err
		}
	}
}

func (c *Config) checkServiceFiles() error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(c.serviceFiles())) {
		errs = append(errs, c.checkServiceFile(name))
	}
	return errors.Join(errs...)
}

// checkServiceFile reads and parses the file of a setting, unless it is a pipe.
func (c *Config) checkServiceFile(name string) error {
	path := c.filePath(name)
	if !c.files.isRegular(path) {
		return settingError(name, c.files.readable(path))
	}

	var err error
	switch name {
	case "push-apns-key-file":
		_, err = PushConfig{APNsKeyFile: path}.senders()
	case "push-fcm-credentials-file":
		_, err = PushConfig{FCMCredentialsFile: path}.senders()
	case "webhook-secret-file", "registration-webhook-secret-file":
		_, err = signing.Read(path)
		err = settingError(name, err)
	case "issuer-keys":
		_, err = keyset.New(context.Background(), keyset.Config{From: path})
		err = settingError(name, err)
	case "web-app-icon":
		_, err = readIcon(path)
		err = settingError(name, err)
	case "issuer-client-secret-file":
		_, err = c.Web.clientSecret()
	case "backup-key-file":
		_, _, err = (&backup.Options{KeyFile: &path, Prefix: "backup-"}).Resolve(".")
	default:
		_, err = readCredential(name, path)
	}
	return err
}

// hasPipe reports whether one of the service's files can be read only once.
func (c *Config) hasPipe() bool {
	for name := range c.serviceFiles() {
		if path := c.filePath(name); path != "" && !c.files.isRegular(path) {
			return true
		}
	}
	return false
}
