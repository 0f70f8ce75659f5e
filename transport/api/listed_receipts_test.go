package api

import (
	"net/http"
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A receipt costs a row for each conversation.
func TestListAsksForReceiptsOnlyWithDetails(t *testing.T) {
	for _, tc := range []struct {
		query string
		want  bool
	}{
		{"?details=true", true},
		{"", false},
	} {
		w := newWorld(t, nil)
		asked := false
		w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
			if q.GetListConversations() == nil {
				return nil, nil
			}
			asked = q.GetListConversations().GetReceipts()
			return &nodepb.Answer{Body: &nodepb.Answer_Conversations{Conversations: &nodepb.ConversationList{End: true}}}, nil
		}
		if out := w.do(http.MethodGet, "/v1/conversations"+tc.query, ""); out.Code != http.StatusOK || asked != tc.want {
			t.Errorf("%+v: status %d, asked %v", tc, out.Code, asked)
		}
	}
}
