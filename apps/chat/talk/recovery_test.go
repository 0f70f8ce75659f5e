package talk

import (
	"strings"
	"testing"
)

// However a recovery key is entered, it becomes neither a message, nor a draft, nor part of an error.
func TestRecoveryKeyStaysSecret(t *testing.T) {
	const key = "7G2K-9XQM-4T0B-ZC8H-W3NE-5RJD-A6VP-1YFS"
	spaced := strings.ToLower(strings.ReplaceAll(key, "-", " "))
	for line, want := range map[string]string{
		"/recover " + key: key, "/recover\n" + key + " ": key, "/recover " + spaced: spaced,
		key: "", `"` + key + `"`: "", "recover " + key: "", " /recover " + spaced: "", "/recovery " + key: "", "/recovr " + key: "",
	} {
		c, err := ParseAddressed(line)
		if c.Text != want || want == "" && (err == nil || strings.Contains(err.Error(), "1YFS")) || want != "" && c.Name != "recover" {
			t.Errorf("%q: %+v, %v", line, c, err)
		}
		if !MayHoldKey(line) || !MayHoldKey(line[:len(line)-20]) && !strings.HasPrefix(line, "recover") {
			t.Errorf("%q, or its beginning, would be saved as a draft", line)
		}
	}
	if c, err := ParseAddressed("@anna " + key); err == nil {
		t.Errorf("a key is sent to Anna: %+v", c)
	}
	for _, line := range []string{"well-done", "see 01935b3e-7c1a-7000-8000-5a3f1c9d2e41", "recover soon", "this text will have only four char long"} {
		if c, err := Parse(line); err != nil || c.Text != line || MayHoldKey(line) {
			t.Errorf("%q is taken for a key: %+v, %v", line, c, err)
		}
	}
}
