package scenario

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/bench/target"
)

// What Browsers keeps between runs. A run gets a copy of the data directory, so that it meets no
// message of an earlier one.
const (
	keptData   = "data"
	keptTokens = "tokens"

	accountBytes   = 400 // of a line with a name and a token, padded
	accountsAtOnce = 20_000
	// accountsLife leaves a run four hours until the first token expires.
	accountsLife = 20 * time.Hour
	// A name begins with its Unix time in this base, which makes it about as long as a phone number.
	nameTimeBase = 36
)

// keptName matches the folder of one command, and what release 0.7 has kept.
var keptName = regexp.MustCompile(`^browsers-([0-9a-f]{16}|data|tokens)$`)

// accountFile has the tokens, which would triple the generator's memory.
type accountFile struct{ *os.File }

func (f accountFile) read(i int) (name, token string, err error) {
	var line [accountBytes]byte
	if _, err := f.ReadAt(line[:], int64(i)*accountBytes); err != nil {
		return "", "", fmt.Errorf("read account %d of %s: %w", i, f.Name(), err)
	}
	name, token, _ = strings.Cut(strings.TrimSpace(string(line[:])), " ")
	return strings.Clone(name), token, nil
}

func (f accountFile) write(first int, users []target.User) error {
	var lines []byte
	for _, u := range users {
		lines = fmt.Appendf(lines, "%-*s\n", accountBytes-1, u.Name+" "+u.Devices[0].Token)
	}
	if len(lines) != len(users)*accountBytes {
		return fmt.Errorf("a name and its token do not fit into %d bytes", accountBytes)
	}
	_, err := f.WriteAt(lines, int64(first)*accountBytes)
	return err
}

// keptFolder returns the folder for the accounts of this command, and deletes those whose tokens expire soon.
// Commands share no accounts, because a data directory remembers settings, a binary's feature level and unused accounts.
func (b *Browsers) keptFolder(cfg target.SelfConfig) (string, error) {
	entries, _ := os.ReadDir(b.Accounts) // MkdirAll reports a wrong path
	for _, entry := range entries {
		info, err := entry.Info()
		if err == nil && keptName.MatchString(entry.Name()) && time.Since(info.ModTime()) > accountsLife {
			if err := os.RemoveAll(filepath.Join(b.Accounts, entry.Name())); err != nil {
				return "", err
			}
		}
	}

	flags := slices.DeleteFunc(slices.Clone(cfg.Extra), func(flag string) bool { return strings.HasPrefix(flag, "--loops=") })
	command := sha256.Sum256(fmt.Appendf(nil, "%q %q %d", cfg.Binary, flags, b.Sessions))
	folder := filepath.Join(b.Accounts, fmt.Sprintf("browsers-%x", command[:8]))
	return folder, os.MkdirAll(folder, 0o700)
}

// PrepareData makes the accounts that earlier runs of the same command have not left, and returns their data directory.
func (b *Browsers) PrepareData(ctx context.Context, cfg target.SelfConfig, progress io.Writer) (data string, err error) {
	if b.kept, err = b.keptFolder(cfg); err != nil {
		return "", fmt.Errorf("accounts: %w", err)
	}
	fmt.Fprintf(progress, "note: the accounts and their tokens are kept in %s for later runs of this command; delete that directory when you are done\n", b.Accounts)
	file, err := os.OpenFile(filepath.Join(b.kept, keptTokens), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", fmt.Errorf("accounts: %w", err)
	}
	defer func() { err = errors.Join(err, file.Close()) }()

	info, err := file.Stat()
	if err != nil {
		return "", fmt.Errorf("accounts: %w", err)
	}
	data = filepath.Join(b.kept, keptData)
	have := int(info.Size() / accountBytes) // an interrupted run may have left too few
	if have >= b.Sessions {
		return data, nil
	}

	// A directory that was made with one loop opens with any number.
	flags := slices.Concat(cfg.Extra, []string{"--data=" + data, "--loops=1"})
	node, err := target.Self(ctx, target.SelfConfig{Binary: cfg.Binary, Dir: cfg.Dir, Limited: true, Extra: flags, Died: cfg.Died})
	if err != nil {
		return "", err
	}
	if err = (accountFile{file}).add(ctx, node, have, b.Sessions, progress); err == nil {
		err = node.Terminate(ctx) // after a kill, each run would begin by replaying the log
	}
	return data, errors.Join(err, node.Close())
}

// add makes accounts in batches, so that an interruption keeps most of them.
func (f accountFile) add(ctx context.Context, node *target.Node, have, want int, progress io.Writer) error {
	began := time.Now()
	name := func(i int) string { return strconv.FormatInt(began.Unix(), nameTimeBase) + "-" + strconv.Itoa(have+i) }
	for have < want {
		users, err := node.MakeNamedUsers(ctx, name, min(accountsAtOnce, want-have))
		if err != nil {
			return err
		}
		if err := f.write(have, users); err != nil {
			return err
		}
		have += len(users)
		fmt.Fprintf(progress, "%d of %d accounts after %.0f s\n", have, want, time.Since(began).Seconds())
	}
	return nil
}
