//go:build js && wasm

// Command wasm is the packages e2ee and vault for the TypeScript SDK; `make web-wasm` builds it. It sets the global
// that its argument names to a function from a request to a response, both JSON.
// web/client/src/machine.ts has the other side's types.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"syscall/js"

	"github.com/rookery-im/rookery/client/internal/e2ee"
	"github.com/rookery-im/rookery/client/internal/vault"
)

// request calls one method of one machine. Each Op reads only the fields that its method takes.
type request struct {
	Machine int
	Op      string

	Self    e2ee.Address
	Records [][2]string

	Call   uint64
	Status int
	Body   string

	Message      e2ee.Outgoing
	Entries      []e2ee.Incoming
	Count        int
	ID           string
	Accepted     bool
	Conversation e2ee.Conversation
	User         string
	Device       uint32
	Audience     []string
	Kind         int32
	Payload      []byte
	Code         string
	Number       string
	Verified     bool
	Members      e2ee.MemberChange
	Added        bool
	Order        uint64
	Forbidden    bool
	Unsent       []string

	vaultRequest
}

// response has the method's result, and the effects of the Flush after it.
type response struct {
	// Error means that the machine must not be used again.
	Error string `json:"error,omitempty"`
	// Wait means that the request must be repeated after the next answer, or when Effects say Resume.
	Wait    bool          `json:"wait,omitempty"`
	Refusal *e2ee.Refusal `json:"refusal,omitempty"`
	Result  any           `json:"result,omitempty"`

	// Writes replaces that of Effects, so that the store gets text. Null deletes a key.
	Writes map[string]*string `json:"writes,omitempty"`
	e2ee.Effects
	VaultCalls []vault.Call `json:"vaultCalls,omitempty"`
	// Ready means that peek would return an item.
	Ready bool `json:"ready,omitempty"`
	// Checking means that a message waits only for the directory's answer.
	Checking bool `json:"checking,omitempty"`
}

// machines are those of a program's clients, by the numbers that it gave them.
type machines map[int]device

func main() {
	all := machines{}
	js.Global().Set(os.Args[1], js.FuncOf(func(_ js.Value, args []js.Value) any {
		encoded, _ := json.Marshal(all.handle(args[0].String())) // these types cannot fail
		return string(encoded)
	}))
	select {}
}

func (all machines) handle(text string) (out response) {
	defer func() { // a panic would end the machines of a program's other clients too
		if r := recover(); r != nil {
			out = response{Error: fmt.Sprint(r)}
		}
	}()
	var r request
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return response{Refusal: &e2ee.Refusal{Reason: e2ee.ReasonFailed, Message: "an argument has the wrong type"}, Ready: true}
	}
	switch r.Op {
	case "close":
		delete(all, r.Machine)
		return response{}
	case "open":
		var records []e2ee.Record
		for _, record := range r.Records {
			records = append(records, e2ee.Record{Key: record[0], Value: []byte(record[1])})
		}
		m, err := open(r.Self, records)
		if err != nil {
			return response{Error: err.Error()}
		}
		all[r.Machine] = m
	}

	m := all[r.Machine]
	out = m.run(r)
	out.Effects, out.VaultCalls = m.vault.FlushWith(m.Flush)
	out.Writes = map[string]*string{}
	for _, w := range out.Effects.Writes {
		if out.Writes[w.Key] = nil; w.Value != nil {
			out.Writes[w.Key] = new(string(w.Value))
		}
	}
	out.Ready, out.Checking = m.Next() != nil, m.Checking()
	return out
}

func run(m *e2ee.Machine, r request) response {
	switch r.Op {
	case "open", "flush":
	case "answer":
		m.Answer(r.Call, r.Status, []byte(r.Body))
	case "refresh":
		m.Refresh()
	case "groupChanged":
		m.GroupChanged(r.Conversation.Group, r.Members)
	case "inviteToken":
		return response{Result: m.InviteToken(r.Conversation.Group, r.Code)}
	case "joined":
		return response{Wait: m.Joined(r.Conversation.Group, r.Code)}
	case "promoted":
		m.Promoted(r.Conversation.Group, r.User)
	case "contactChanged":
		m.ContactChanged(r.User, r.Added)
	case "unannouncedContacts":
		return response{Result: m.UnannouncedContacts(r.Audience)}
	case "setForbidden":
		m.SetForbidden(r.Forbidden)
	case "allowPlaintext":
		m.AllowPlaintext(r.Conversation, r.Unsent...)
	case "drained":
		m.Drained()
	case "offline":
		m.Offline()
	case "sendReports":
		m.SendReports()
	case "sendAgain":
		return sealed(m.SendAgain(r.ID, r.User))
	case "readLimit":
		return response{Result: m.ReadLimit(r.Conversation, r.Order)}

	case "encrypt":
		return sealed(m.Encrypt(r.Message))
	case "mismatch":
		m.Mismatch(r.ID, r.Conversation)
	case "settle":
		m.Settle(r.ID, r.Accepted)
	case "lookup":
		return sealed(m.Lookup(r.Conversation))
	case "lookupDraft":
		return sealed(m.LookupDraft(r.Conversation, r.ID))
	case "isEncrypted":
		return response{Result: m.IsEncrypted(r.Conversation)}
	case "judge":
		protections, wait := []e2ee.Protection{}, false
		for _, in := range r.Entries {
			protections, wait = append(protections, m.Judge(in)), !m.Knows(in.Conversation) || wait
		}
		return response{Wait: wait, Result: protections}
	case "prepare":
		return sealed(m.Prepare(r.Conversation))

	case "receive":
		taken := m.ReceiveAll(r.Entries)
		return response{Wait: taken == 0 && len(r.Entries) > 0, Result: taken}
	case "peek":
		return response{Result: m.Peek(r.Count)}
	case "take":
		for range r.Count {
			m.Take()
		}

	case "encryptSignal":
		return sealed(m.EncryptSignal(r.User, r.Payload))
	case "decryptSignal":
		opened := m.DecryptSignal(e2ee.Address{User: r.User, Device: r.Device}, r.Payload)
		return response{Wait: opened.Wait, Result: opened}
	case "encryptStatus":
		return sealed(m.EncryptStatus(r.Audience, r.Kind, r.Payload))
	case "decryptStatus":
		return response{Result: m.DecryptStatus(r.User, r.Kind, r.Payload)}

	case "contact":
		contact := m.Contact(r.User)
		return response{Wait: contact.Wait, Result: contact}
	case "setVerified":
		return outcome(nil, m.SetVerified(r.User, r.Number, r.Verified))
	case "sendHistory":
		return outcome(nil, m.SendHistory(r.Device, r.Payload))
	case "status", "approve", "reset":
		return withOwnDevices(m, r)
	default:
		return response{Error: "unknown operation " + r.Op}
	}
	return response{}
}

// withOwnDevices runs the operations that need the current list of the user's devices.
func withOwnDevices(m *e2ee.Machine, r request) response {
	status := m.Status()
	switch {
	case status.Wait:
		return response{Wait: true}
	case r.Op == "approve":
		return outcome(m.Approve(r.Code))
	case r.Op == "reset":
		m.Reset()
	}
	return response{Result: status}
}

func sealed(s e2ee.Sealed) response { return response{Wait: s.Wait, Refusal: s.Refusal, Result: s} }

func outcome(result any, err error) response {
	if err == nil {
		return response{Result: result}
	}
	refusal := &e2ee.Refusal{Reason: e2ee.ReasonFailed, Message: err.Error()}
	errors.As(err, &refusal)
	return response{Refusal: refusal}
}
