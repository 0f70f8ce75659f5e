package agent

import (
	"testing"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A gateway must not speak for the meta group: it could give itself replicas, or vouch for a token.
func TestGatewayCannotSpeakForTheMetaGroup(t *testing.T) {
	if fromGateway(&controlpb.Message{Body: &controlpb.Message_View{View: &controlpb.View{}}}) ||
		fromGateway(&controlpb.Message{Body: &controlpb.Message_Pulse{Pulse: &controlpb.Heartbeat{}}}) {
		t.Error("its view or heartbeat is handled")
	}
	r := &controlpb.Response{View: &controlpb.View{}, Record: []byte("valid"), Report: &controlpb.Report{}}
	if !fromGateway(&controlpb.Message{Body: &controlpb.Message_Answer{Answer: r}}) || r.GetView() != nil || r.GetRecord() != nil || r.GetReport() == nil {
		t.Errorf("its response became %v", r)
	}
}
