package purge

import (
	"os"
	"strings"
	"testing"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Release 0.5 stored this row when it began to purge a name's second owner. The status must keep warning of the first.
func TestStoredPurgeFollowsAnAccount(t *testing.T) {
	row, err := os.ReadFile("testdata/follows-account-8993d4d.row")
	if err != nil {
		t.Fatal(err)
	}
	var account storepb.AccountRow
	if err := account.UnmarshalVT(row); err != nil {
		t.Fatal(err)
	}

	client := Client{Actors: &cluster{state: account.GetPurge()}}
	status, refusal := client.Status(t.Context(), "alice")
	if refusal != nil || !strings.Contains(status.Warning, "an earlier account") {
		t.Errorf("got %+v, %v", status, refusal)
	}
}
