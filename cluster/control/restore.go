package control

import (
	"bytes"
	"cmp"
	"errors"
	"log/slog"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Restorable reports whether a row of the meta group belongs in a restored cluster, which has
// members of its own. Its first leader founds it as usual, and keeps only the VAPID key of the
// cluster's row. The key lacks the key space.
func Restorable(key []byte) bool {
	return len(key) > 1 && !slices.Contains([]byte{kindMember, kindPlacement, kindViewVersion}, key[1])
}

// StoredTimeOfRow returns the cluster's stored time for the row of the settings, and 0 for any other
// row or a damaged one. The key lacks the key space.
func StoredTimeOfRow(key, value []byte) uint64 {
	row := &controlpb.Settings{}
	if !bytes.Equal(key, []byte{0, kindSettings}) || proto.Unmarshal(value, row) != nil {
		return 0
	}
	return row.GetExpiryTime()
}

// LineageOfRow returns View.Lineage for the cluster's row, and nothing for any other. The key lacks the key space.
func LineageOfRow(key, value []byte) (string, error) {
	if !bytes.Equal(key, []byte{0, kindCluster}) {
		return "", nil
	}
	row, v := &controlpb.Cluster{}, &View{}
	if err := proto.Unmarshal(value, row); err != nil {
		return "", err
	}
	err := v.setVAPIDKey(row.GetVapidKey())
	return v.Lineage(), err
}

// Setup collects how a cluster was set up from the rows of its meta group, for the cluster that replaces it.
type Setup struct {
	members  []Member
	settings controlpb.Settings
}

// Take notes the row of a member or of the settings, and ignores others. The key lacks the key space.
func (s *Setup) Take(key, value []byte) error {
	if bytes.Equal(key, settingsKey) {
		return proto.Unmarshal(value, &s.settings)
	}
	if !bytes.HasPrefix(key, []byte{0, kindMember}) {
		return nil
	}

	row := &controlpb.Member{}
	if err := proto.Unmarshal(value, row); err != nil || row.GetState() == controlpb.MemberState_REMOVED {
		return err
	}
	m, err := MemberOf(row)
	s.members = append(s.members, m)
	slices.SortFunc(s.members, func(a, b Member) int { return cmp.Compare(a.Number, b.Number) })
	return err
}

// Next returns the settings of the new cluster. They remember what a new node would have inherited from
// the old one, which had this feature level.
func (s *Setup) Next(level feature.Level) *controlpb.Settings {
	next := proto.CloneOf(&s.settings)
	next.Version, next.Remembered = next.GetVersion()+1, map[string]*controlpb.Remembered{}
	for name, source := range serviceCluster(s.members, &s.settings, level).Offer() {
		next.Remembered[name] = &controlpb.Remembered{Value: source.Value}
	}
	return next
}

var settingsKey = []byte{0, kindSettings}

// SettingsRow returns the row of the settings. The key lacks the key space.
func SettingsRow(settings *controlpb.Settings) (key, value []byte, err error) {
	value, err = proto.Marshal(settings)
	return settingsKey, value, err
}

// KeyRows gives the view's keys, members and settings as rows, for a cluster that has lost its meta group.
func (v *View) KeyRows(put func(key, value []byte) error) error {
	p, d := v.Proto(), &draft{}
	d.put(kindCluster, nil, &controlpb.Cluster{VapidKey: p.GetVapidKey()})
	for _, k := range p.GetKeys() {
		d.put(kindKey, []byte(k.GetId()), k)
	}
	for _, m := range p.GetMembers() {
		d.put(kindMember, []byte(m.GetNode()), m)
	}
	if v.settings != nil {
		d.put(kindSettings, nil, v.settings)
	}
	for _, m := range d.rows {
		d.err = errors.Join(d.err, put(append([]byte{0}, m.GetRow().GetKey()...), m.GetRow().GetValue()))
	}
	return d.err
}

// Replay applies a log entry to the rows of a replica that is not running. It publishes no view.
func Replay(rows Store, space uint32, term uint64, data []byte) error {
	config := Config{Store: rows, Exact: func() bool { return false }, Logger: slog.New(slog.DiscardHandler)}
	return (&Control{config: config, prefix: prefix(space), applied: newState()}).Apply(0, term, data)
}
