//go:build linux

package harness

import "fmt"

// KeysBody returns the body of a key upload, with an identity, a last-resort key and oneTime one-time keys.
func KeysBody(oneTime int) string {
	prekeys := []WirePrekey{{"curve", "last", []byte("last"), true}}
	for i := range oneTime {
		prekeys = append(prekeys, WirePrekey{"curve", fmt.Sprint(i), fmt.Append(nil, i), false})
	}
	return JSON(map[string]any{"suite": "test", "identity": []byte("me"), "prekeys": prekeys})
}

// WirePrekey is a prekey in JSON.
type WirePrekey struct {
	Kind       string `json:"kind"`
	ID         string `json:"id"`
	Key        []byte `json:"key"`
	LastResort bool   `json:"lastResort"`
}
