package api

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A history lets only the same owner of a name edit a message, whichever way each was sent.
func TestSendNamesItsGeneration(t *testing.T) {
	w := newWorld(t, nil)
	var origin *nodepb.Origin
	w.script = func(q *nodepb.Ask) (*nodepb.Answer, error) {
		if q.GetGetDevices() != nil {
			return &nodepb.Answer{Body: &nodepb.Answer_Devices{Devices: &nodepb.DeviceList{Generation: 3}}}, nil
		}
		origin = q.GetSend().GetOrigin()
		return &nodepb.Answer{Body: &nodepb.Answer_Sent{Sent: &nodepb.Sent{}}}, nil
	}
	if out := w.do("POST", "/v1/messages", `{"id":"`+idText+`","to":{"user":"carol"}}`); origin.GetGeneration() != 3 {
		t.Errorf("%d, from %v", out.Code, origin)
	}
}
