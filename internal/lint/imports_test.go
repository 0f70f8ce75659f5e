package lint

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// direction lists the Rookery packages that a folder may import. The folder itself is always
// allowed, and the first matching row applies.
type direction struct {
	folder string
	may    []string
	why    string
}

var directions = []direction{
	{"internal", []string{"proto", "internal"}, "leaves know nothing that has behaviour: anything may import them"},
	{"proto", []string{"proto"}, "schemas are read by clients too"},
	{"cmd/librookery", []string{"sdk/bridge"}, "the C library must not pull in a server"},
	{"sdk", []string{"client", "proto", "internal"}, "the other languages get what the Go SDK does"},
	{"cmd", []string{"apps", "bench", "node", "transport", "cluster", "persistence", "proto", "internal"}, "a command parses its flags and calls a library"},
	{"apps", []string{"client", "node", "transport/admin", "transport/directory", "cluster", "proto", "internal"}, "a terminal program is a client of a node"},
	{"node", []string{"transport", "outbound", "moderation", "actors", "cluster", "persistence", "proto", "internal"}, "node wires the server's parts, and knows none of its clients"},
	{"transport", []string{"outbound", "moderation", "proto", "internal"}, "sockets know nothing of actors or disks: node hands them an interface"},
	{"outbound", []string{"moderation", "proto", "internal"}, "calls that leave the cluster know nothing of the sockets or actors that cause them"},
	{"moderation", []string{"proto", "internal"}, "a verdict is the same by WebSocket and by REST, and reaches actors through an interface"},
	{"actors", []string{"proto", "internal"}, "actors know nothing of sockets or engines: their host takes interfaces"},
	{"cluster", []string{"proto", "internal"}, "placement and Raft groups know nothing of users: they carry bytes"},
	{"persistence", []string{"proto", "internal"}, "a store knows nothing of its callers"},
	{"client", []string{"proto"}, "what strangers import must not pull in a server"},
	{"bench", []string{"client", "proto", "internal", "transport/admin/adminkey", "transport/poll", "transport/ws"}, "a load generator measures the server from outside"},
	{"e2e/sim", []string{"..."}, "a simulation wires what node wires, without sockets and processes"},
	{"e2e/costs", []string{"..."}, "these tests count the work of a node's parts in their own process"},
	{"e2e/formats", []string{"..."}, "these tests open released data in their own process"},
	{"e2e/library", []string{"..."}, "these tests run the C library's Go side and a node in their own process"},
	{"e2e", nil, "end-to-end tests see only what a third-party client sees"},
	{"examples", nil, "examples are clients without any code of ours"},
}

// bridges are the exceptions to the table above, each with its reason.
var bridges = []struct{ from, to, why string }{
	{"cluster/shard", "persistence/raftlog", "the Raft loop hands whole updates and checkpoints to the log; copying its types would only rename them"},
	{"cluster/media", "persistence/files", "it moves spools and checked readers between nodes; copying their types would only rename them"},
	{"client", "internal/atomicfile", "the file store replaces its file as the commands do, and that package pulls in no server code"},
	{"client", "internal/version", "hello names the SDK's version, and that package imports only the standard library"},
	{"client", "internal/testing/cheaphash", "its tests build a server"},
	{"client", "internal/testing/tally", "its tests count their checks"},
	{"e2e", "internal/testing/tally", "the history checker counts its checks, and that package knows nothing of a server"},
	{"actors", "persistence/mailbox", "keys and records are pure, and what an actor remembers is written in them"},
}

// cores are single-threaded and pure: Step(input) gives effects. They may
// import proto, internal and each other.
var cores = []string{"actors/actor", "actors/internal/small", "actors/internal/amend", "actors/dedup", "actors/history", "actors/ranges", "actors/user", "actors/user/plug", "actors/user/table", "actors/user/contacts", "actors/user/directory", "actors/user/export", "actors/user/keys", "actors/user/profile", "actors/user/pushtoken", "actors/user/statuses", "actors/user/vault", "actors/group", "actors/group/channel", "actors/group/branch", "actors/group/core", "actors/group/grouplog", "actors/media", "actors/journal", "client/internal/core", "cluster/placement", "persistence/mailbox", "apps/chat/plain", "apps/chat/talk", "apps/chat/screen"}

// confined lists third-party modules: an import path prefix, the folders that may import it, and
// why. The longest prefix applies. An unlisted module may not be imported at all.
var confined = []struct {
	prefix  string
	folders []string
	why     string
}{
	{"github.com/asynkron/protoactor-go/actor", []string{"actors/host"}, "cores stay plain Go, and one folder knows how actors are hosted"},
	{"github.com/asynkron/protoactor-go", nil, "its cluster and remote packages may activate an actor twice and lose batches: docs/internals/adr/0004-no-protoactor-cluster-remote.md"},
	{"github.com/orcaman/concurrent-map", []string{"actors/host"}, "it is inside protoactor's registry of actors, and known where that is renewed"},
	{"github.com/hashicorp/memberlist", []string{"cluster/membership"}, "gossip only discovers and suspects; nothing else may believe it"},
	{"google.golang.org/grpc", []string{"cluster/peer"}, "peer links own acknowledgement and identity; no other package opens a stream"},
	{"go.etcd.io/raft/v3", []string{"cluster/shard", "persistence/raftlog", "node", "e2e/sim"}, "Raft's types stop at the group and its log, which node joins: a Machine gets bytes"},
	{"github.com/dgraph-io/badger/v4", []string{"persistence/store"}, "code that reads Badger directly sees a state that may be partly ahead"},
	{"github.com/dgraph-io/ristretto/v2/z", []string{"persistence/store"}, "it only maps a table for Badger"},
	{"github.com/tidwall/btree", []string{"persistence"}, "it is the store's overlay"},
	{"github.com/gobwas/ws", []string{"transport/ws"}, "frames are parsed in one place, by one set of limits"},
	{"github.com/coder/websocket", []string{"client", "e2e"}, "servers speak WebSocket by transport/ws only; this is for clients"},
	{"charm.land", []string{"apps/chat"}, "the screen is the chat's"},
	{"github.com/charmbracelet/x", []string{"apps/chat"}, "the screen is the chat's"},
	{"golang.org/x/term", []string{"cmd", "apps"}, "passwords are asked for by commands"},
	{"go.yaml.in/yaml/v3", []string{"node/settings", "e2e", "sdk"}, "settings are read in one place, from wherever they come; the SDKs' schemas are YAML; tests read the Helm chart"},
	{"github.com/KimMachineGun/automemlimit", []string{"cmd/rookery"}, "the memory limit is the process's, so a node inside another program leaves it alone"},
	{"github.com/agnivade/levenshtein", []string{"node/settings"}, "it names the setting that was meant"},
	{"github.com/go-jose/go-jose/v4", []string{"transport/auth"}, "key sets are read where tokens are checked"},
	{"github.com/getkin/kin-openapi", []string{"e2e", "transport/api"}, "tests hold the server to docs/openapi.yaml"},
	{"github.com/hanwen/go-fuse/v2", []string{"e2e/faultfs"}, "a file system that forgets is mounted by tests"},
	{"github.com/HdrHistogram/hdrhistogram-go", []string{"bench"}, "latencies are recorded by the load generator"},
	{"gonum.org/v1/plot", []string{"bench"}, "charts are the report's"},
	{"golang.org/x/sys/unix", []string{"transport/poll", "transport/admission", "transport/admin", "persistence", "cmd", "e2e", "internal/processor", "cluster/clock", "cluster/peer", "internal/simsock", "bench/machine"}, "system calls: the time asleep in cluster/clock, lost packets in cluster/peer, sockets in transport/poll and admission, the owner of a socket in transport/admin, files in persistence, the descriptor limit in cmd, hosts of its own in e2e, how a process gives way in internal/processor, the page cache in bench/machine"},
	{"golang.org/x/sys/windows", []string{"client", "internal/atomicfile"}, "file locks and durable renames on Windows"},
	{"golang.org/x/image", []string{"client/internal/picture"}, "the SDK reads WebP; the server never decodes an image"},
	{"golang.org/x/mod", []string{"internal/lint"}, "the go command's own rules for what a module may contain"},
	{"golang.org/x/crypto/acme", []string{"transport/acme"}, "certificates are ordered in one place, under the cluster's lease"},
	{"golang.org/x/crypto/argon2", []string{"transport/auth"}, "passwords are hashed where the number at once is bounded"},
	{"golang.org/x/crypto/chacha20poly1305", []string{"transport/poll"}, "the standard library does not export this cipher of TLS 1.3"},
	{"github.com/golang-jwt/jwt/v5", []string{"transport/auth", "outbound/push"}, "our tokens are made and checked in one place, with one pinned algorithm; push services want their own"},
	{"golang.org/x/net/dns/dnsmessage", []string{"outbound/push"}, "a test needs a resolver that fails"},
	{"golang.org/x/net/idna", []string{"node/settings"}, "browsers send an origin's host in ASCII"},
	{"golang.org/x/text/unicode/norm", []string{"transport/auth", "transport/api", "internal/domain/words"}, "systems produce one password, file name or word in several Unicode forms"},
	{"golang.org/x/text/encoding/unicode", []string{"internal/plaintext"}, "bytes become text in one place"},
	{"golang.org/x/text/transform", []string{"internal/plaintext"}, "bytes become text in one place"},
	{"github.com/go-json-experiment/json", []string{"internal/strictjson"}, "JSON is split in one place, so that encoding/json/jsontext can take over"},
	{"github.com/minio/minio-go/v7", []string{"cluster/media", "e2e"}, "S3 is reached in one place, with explicit credentials"},
	{"golang.org/x/oauth2", []string{"outbound/push"}, "only FCM needs an access token"},
	{"code.dny.dev/ssrf", []string{"outbound/push"}, "only push calls addresses that users supply"},
	{"github.com/rs/cors", []string{"transport/api"}, "CORS belongs to the REST API"},
	{"github.com/cespare/xxhash/v2", []string{"cluster/placement", "persistence"}, "identity to shard is decided in one place, checksums where bytes are written"},
	{"github.com/prometheus/client_golang", []string{"transport", "outbound", "moderation", "actors/host", "cluster", "persistence/raftlog", "persistence/store", "internal/gauges", "node", "cmd", "e2e/costs"}, "shells count; cores return what happened"},
	{"github.com/prometheus/common/expfmt", []string{"node/internal/diagnostics"}, "the debug archive has the metrics as a scrape would"},
	{"github.com/prometheus/client_model", []string{"cmd", "node", "transport", "outbound", "moderation", "cluster", "persistence", "actors/host"}, "tests read what was counted"},
	{"maunium.net/go/mautrix", []string{"client/internal/e2ee"}, "Olm and Megolm; the server handles no keys of messages"},
	{"github.com/google/uuid", []string{"..."}, "message ids"},
	{"github.com/planetscale/vtprotobuf", []string{"proto"}, "generated code calls it"},
	{"google.golang.org/protobuf", []string{"..."}, "the schemas' runtime"},
	{"go.uber.org/goleak", []string{"..."}, "leak checks of tests"},
	{"pgregory.net/rapid", []string{"..."}, "property tests"},
}

// testHelpers are our packages that any test may import, and nothing else.
var testHelpers = []string{"actors/internal/oldrows", "internal/testing/nettest", "internal/testing/seedtest", "internal/testing/waittest"}

// onlyTests are third parties that may not reach the binary.
var onlyTests = []string{"golang.org/x/mod", "github.com/getkin/kin-openapi", "go.uber.org/goleak", "pgregory.net/rapid", "github.com/prometheus/client_model", "github.com/prometheus/client_golang/prometheus/testutil"}

// stdlib says whether an import path is of Go itself.
func stdlib(p string) bool {
	first, _, _ := strings.Cut(p, "/")
	return !strings.Contains(first, ".")
}

// checkImports returns a file's forbidden imports.
func checkImports(s *source) []string {
	var faults []string
	for _, p := range s.imports() {
		switch {
		case stdlib(p):
			faults = append(faults, checkStdlib(s, p)...)
		case p == module || strings.HasPrefix(p, module+"/"):
			faults = append(faults, checkOurs(s, strings.TrimPrefix(p, module+"/"))...)
		default:
			faults = append(faults, checkThirdParty(s, p)...)
		}
	}
	return faults
}

func checkOurs(s *source, to string) []string {
	if s.dir == to {
		return nil // an external test of the package itself
	}
	if slices.Contains(testHelpers, to) {
		if !s.test {
			return []string{fmt.Sprintf("%s imports %s, which is for tests only", s.path, to)}
		}
		return nil
	}
	if slices.Contains(cores, s.dir) && !under(to, "proto", "internal") && !slices.Contains(cores, to) && !s.test {
		return []string{fmt.Sprintf("%s imports %s: %s is a pure core and may import proto, internal and other cores; declare the interface it needs in the core and let its shell implement it", s.path, to, s.dir)}
	}
	for _, d := range directions {
		if !under(s.dir, d.folder) {
			continue
		}
		if under(to, d.folder) || under(to, d.may...) {
			return nil
		}
		for _, b := range bridges {
			if under(s.dir, b.from) && under(to, b.to) {
				return nil
			}
		}
		return []string{fmt.Sprintf("%s imports %s, but %s may import only %v of ours: %s. Declare an interface beside its user and wire it in node", s.path, to, d.folder, d.may, d.why)}
	}
	return []string{fmt.Sprintf("%s: folder %s has no row in internal/lint: say what it may import", s.path, s.dir)}
}

func checkThirdParty(s *source, p string) []string {
	if !s.test {
		for _, prefix := range onlyTests {
			if p == prefix || strings.HasPrefix(p, prefix+"/") {
				return []string{fmt.Sprintf("%s imports %s, which is for tests only", s.path, p)}
			}
		}
	}
	best := -1
	for i, c := range confined {
		if (p == c.prefix || strings.HasPrefix(p, c.prefix+"/")) && (best < 0 || len(c.prefix) > len(confined[best].prefix)) {
			best = i
		}
	}
	if best < 0 {
		return []string{fmt.Sprintf("%s imports %s, which no row of internal/lint allows: a new dependency needs its reason here and in docs/internals/adr/0006-dependencies.md", s.path, p)}
	}
	c := confined[best]
	if !under(s.dir, c.folders...) {
		return []string{fmt.Sprintf("%s imports %s, which only %v may: %s", s.path, p, c.folders, c.why)}
	}
	return nil
}

func TestImports(t *testing.T) {
	for _, s := range tree(t) {
		for _, fault := range checkImports(s) {
			t.Error(fault)
		}
	}
}

// A dependency is hard to remove unless its reason is recorded.
func TestEveryDependencyIsExplained(t *testing.T) {
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile("../../docs/internals/adr/0006-dependencies.md")
	if err != nil {
		t.Fatal(err)
	}
	required := map[string]bool{}
	for line := range strings.Lines(string(mod)) {
		fields := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "require "))
		if len(fields) < 2 || !strings.HasPrefix(fields[1], "v") || strings.Contains(line, "// indirect") {
			continue
		}
		required[fields[0]] = true
		if !strings.Contains(string(table), "`"+fields[0]+"`") {
			t.Errorf("go.mod requires %s, but docs/internals/adr/0006-dependencies.md does not say why", fields[0])
		}
	}
	for line := range strings.Lines(string(table)) {
		if cells := strings.Split(line, "`"); strings.HasPrefix(line, "| `") && !required[cells[1]] {
			t.Errorf("docs/internals/adr/0006-dependencies.md explains %s, which go.mod no longer requires", cells[1])
		}
	}
}
