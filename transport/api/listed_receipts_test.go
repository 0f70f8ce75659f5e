package api

import (
	"net/http"
	"testing"

	"github.com/rookery-im/rookery/internal/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A receipt costs a row for each conversation, and a node of 0.4 does not know the question.
func TestListAsksForReceiptsOnlyWithDetailsAndLevel(t *testing.T) {
	for _, tc := range []struct {
		level feature.Level
		query string
		want  bool
	}{
		{feature.ListedReceipts, "?details=true", true},
		{feature.ListedReceipts, "", false},
		{feature.ListedReceipts - 1, "?details=true", false},
	} {
		w := newWorld(t, func(c *Config) { c.Level = func() feature.Level { return tc.level } })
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
