package chat

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// reasons gives errors a short text for the user. The first match wins.
var reasons = []struct {
	err  error
	says string
}{
	{client.ErrUnlinked, "this device was unlinked"},
	{client.ErrDisplaced, "this device is connected from elsewhere"},
	{client.ErrNoEncryption, "this device has no keys; start rookery chat without --no-encryption"},
	{client.ErrProtocol, "this program and the server do not understand each other"},
	{client.ErrStoreLocked, "this account is open in another rookery chat"},
	{client.ErrStoreDamaged, "the stored device is damaged"},
	{client.ErrStore, "the stored device cannot be written"},
	{client.ErrQueueFull, "too many unsent messages"},
	{client.ErrOtherUser, "the stored device belongs to another user"},
	{client.ErrPayloadTooLarge, "too long"},
	{client.ErrMailboxFull, "the recipient's mailbox, or your own, is full"},
	{client.ErrRateLimited, "rate limited; slow down"},
	{client.ErrNotFound, "nobody has that name"},
	{client.ErrUnauthenticated, "the login is not valid or has expired"},
	{client.ErrInternal, "internal server error"},
	{client.ErrUnavailable, "the server is unavailable"},
	{syscall.ECONNREFUSED, "connection refused"},
	{syscall.ECONNRESET, "the connection broke"},
	{syscall.EPIPE, "the connection broke"},
	{syscall.ENETUNREACH, "no network"},
	{syscall.EHOSTUNREACH, "no route to the server"},
	{syscall.ENOSPC, "no space left on this disk"},
	{io.EOF, "the connection broke"},
	{io.ErrUnexpectedEOF, "the connection broke"},
	{net.ErrClosed, "the connection broke"},
	{context.DeadlineExceeded, "the request timed out"},
	{os.ErrDeadlineExceeded, "the request timed out"},
}

// refusals gives the reasons of the encryption and of the server's rules a text that names the chat's commands.
var refusals = map[string]string{
	client.ReasonOtherServer:       "this server does not have the data of your login",
	client.ReasonDeviceNotApproved: "this device is not approved yet; /devices shows what to do",
	client.ReasonMistypedKey:       "that key has a typo; a recovery key has 8 groups of 4 characters",
	client.ReasonWrongKey:          "that is not this vault's key; it may be an older one, or another account's",
	client.ReasonNoVault:           "this account has no vault, so there is nothing to recover",
	client.ReasonVaultDamaged:      "the vault is damaged, and no key opens it; /devices shows other ways",
	client.ReasonVaultLocked:       "this device cannot open your vault; type /recover KEY",

	client.ReasonEncrypted: "this chat is encrypted, and this device has no keys; start rookery chat without --no-encryption, or with --allow-plaintext",

	client.ReasonStartChats:   "on this server you can reach only the contacts that it gave you, and those who wrote first",
	client.ReasonCreateGroups: "this server does not let users create groups or channels",
	client.ReasonEditProfile:  "this server does not let users change their profiles",
	client.ReasonLookUp:       "this server does not let users look people up",
	client.ReasonEncrypt:      "this server no longer allows encryption; type /plaintext to continue unencrypted",
	client.ReasonPrivacy:      "that user does not let you add them; /invite creates an invitation",
	client.ReasonStrangers:    "you have written to too many new people today; try again tomorrow",
	client.ReasonReports:      "you have made too many reports today; try again tomorrow",
}

// reasonOf returns the reason of a refusal, or an empty string.
func reasonOf(err error) string {
	var refusal *client.Error
	if errors.As(err, &refusal) {
		return refusal.Reason
	}
	return ""
}

// explain describes an error for the user. The result is safe to print.
func explain(err error) string {
	if err == nil {
		return ""
	}
	if says, ok := refusals[reasonOf(err)]; ok {
		return says
	}
	if isBan(err) {
		return "the operator has banned this account" + banEnd(err)
	}
	var dns *net.DNSError
	if errors.As(err, &dns) {
		return "there is no host called " + string(plain.Name(dns.Name))
	}
	for _, r := range reasons {
		if errors.Is(err, r.err) {
			return r.says
		}
	}
	var server *client.Error
	if errors.As(err, &server) && server.Message != "" {
		return string(plain.Clean(strings.TrimPrefix(server.Message, "send.to.group: ")).OneLine())
	}
	return string(plain.Clean(strings.TrimSpace(err.Error())).OneLine())
}

// explainGroup is explain for group calls. The server's own text says whether the
// group or the user is at fault, and needs only its leading field name removed.
func explainGroup(err error) string {
	var server *client.Error
	if !errors.As(err, &server) || server.Retryable || refusals[server.Reason] != "" || errors.Is(err, client.ErrUnauthenticated) {
		return explain(err)
	}
	text := server.Message
	if field, rest, ok := strings.Cut(text, ": "); ok && (field == "group" || field == "user" || field == "code") {
		text = rest
	}
	if text == "" {
		return explain(err)
	}
	return string(plain.Clean(text).OneLine())
}

// explainRefusal is explain for a refused message. It names the command that lifts a refusal
// of the encryption.
func explainRefusal(err error, to client.Conversation) string {
	switch reasonOf(err) {
	case client.ReasonNoReadableDevice:
		return fmt.Sprintf("%s has no device that can read encrypted messages; send it again when %[1]s has logged in with an app that encrypts", to)
	case client.ReasonResetWhileWaiting:
		return talk.ResetRefusal(to.User)
	case client.ReasonSafetyNumberChanged:
		return fmt.Sprintf("the safety number has changed; compare it with /safety %s, or /accept %[1]s", to)
	}
	return explain(err)
}

// advice tells the user what to do about an error that stopped the client.
func advice(err error) string {
	switch {
	case errors.Is(err, client.ErrUnlinked):
		return "start rookery chat again to relink this device"
	case isBan(err):
		return "start rookery chat again when the ban has ended"
	case errors.Is(err, client.ErrUnauthenticated):
		return "start rookery chat again, with the password or a new token"
	case errors.Is(err, client.ErrDisplaced):
		return "close the other client, then start rookery chat again"
	case errors.Is(err, client.ErrProtocol):
		return "upgrade rookery chat or the server"
	case errors.Is(err, client.ErrStore):
		return "free some disk space, then start rookery chat again"
	default:
		return "start rookery chat again"
	}
}

// banText is how the server names a ban. A closed session has no reason but this text.
var banText = regexp.MustCompile(`the account is banned(?: until (\S+Z))?`)

func isBan(err error) bool {
	return errors.Is(err, client.ErrUnauthenticated) && banText.MatchString(err.Error())
}

// banEnd returns " until" and the local time, or nothing for a ban without an end. It needs isBan.
func banEnd(ban error) string {
	end, err := time.Parse(time.RFC3339, banText.FindStringSubmatch(ban.Error())[1])
	if err != nil {
		return ""
	}
	return " until " + end.Local().Format("2 Jan 2006, 15:04 MST")
}
