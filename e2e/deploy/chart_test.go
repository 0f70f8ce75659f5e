//go:build linux && deploy

package deploy

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// chartObject has the fields that the test reads from any of the chart's objects.
type chartObject struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string]string
	Spec struct {
		PublishNotReadyAddresses bool
		TTLSecondsAfterFinished  int
		Template                 struct {
			Spec struct{ Containers []podContainer }
		}
	}
}

type podContainer struct {
	Args []string
	Env  []struct {
		Name      string
		Value     string
		ValueFrom struct{ FieldRef struct{ FieldPath string } }
	}
	StartupProbe, LivenessProbe, ReadinessProbe podProbe

	Lifecycle struct {
		PreStop struct{ Exec struct{ Command []string } }
	}
	VolumeMounts []struct{ Name, MountPath string }
}

type podProbe struct {
	HTTPGet struct {
		Path string
		Port int
	}
}

// renderChart returns the chart's objects by kind. The Service is the one by which nodes find each other.
func renderChart(t *testing.T) map[string]chartObject {
	t.Helper()
	text := toolOutput(t, "helm", "template", "chat", harness.Path("deploy/helm/rookery"), "--namespace", "test", "--set",
		"image=rookery,publicURL=wss://chat.example.org,secretName=chat,gateway.replicas=1,settings.shards=4,admin.token=true")
	objects := map[string]chartObject{}
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		var tree any
		var o chartObject
		err := yaml.Unmarshal([]byte(document), &tree)
		if err := errors.Join(err, json.Unmarshal([]byte(harness.JSON(tree)), &o)); err != nil {
			t.Fatal(err)
		}
		if o.Kind != "Service" || o.Spec.PublishNotReadyAddresses {
			objects[o.Kind] = o
		}
	}
	return objects
}

// helm uninstall does not delete hooks, so the upgrade check must go by itself, and show its log before it does.
func TestDeployChartLeavesNoJob(t *testing.T) {
	job := renderChart(t)["Job"]

	deletedWhen := strings.Split(job.Metadata.Annotations["helm.sh/hook-delete-policy"], ",")
	for _, outcome := range []string{"hook-succeeded", "hook-failed"} {
		if !slices.Contains(deletedWhen, outcome) {
			t.Errorf("the delete policy %q lacks %s", deletedWhen, outcome)
		}
	}
	if policy := job.Metadata.Annotations["helm.sh/hook-output-log-policy"]; policy != "hook-failed" {
		t.Errorf("the log policy is %q, so the cause of a failure is deleted with the Job", policy)
	}
	if job.Spec.TTLSecondsAfterFinished == 0 {
		t.Error("the Job stays for ever if helm is interrupted")
	}
}

// pod does for a container what the kubelet would.
type pod struct {
	*container
	name string
	spec podContainer
}

// run starts the pod. Its hosts file takes the place of DNS for the data pods, which are on peers.
func (p *pod) run(chart map[string]chartObject, peers ...int) {
	hosts := ""
	for _, host := range peers {
		hosts += fmt.Sprintf("%s %s.test.svc\n", p.network.Address(host), chart["Service"].Metadata.Name)
	}
	p.mount("/etc/hosts", hosts)
	volumes := map[string]map[string]string{"settings": chart["ConfigMap"].Data, "secret": {"cluster-secret": deploySecret, "admin-token": deploySecret}}
	for _, m := range p.spec.VolumeMounts {
		for name, text := range volumes[m.Name] {
			p.mount(m.MountPath+"/"+name, text)
		}
	}
	fields := map[string]string{"status.podIP": p.network.Address(p.host), "metadata.name": p.name}
	for _, e := range p.spec.Env {
		if e.Value != "" {
			p.config.Env = append(p.config.Env, e.Name+"="+e.Value)
		}
	}
	p.config.Cmd = nil
	for _, arg := range p.spec.Args {
		for _, e := range p.spec.Env {
			arg = strings.ReplaceAll(arg, "$("+e.Name+")", fields[e.ValueFrom.FieldRef.FieldPath])
		}
		p.config.Cmd = append(p.config.Cmd, arg)
	}
	p.Start()
	p.await(p.spec.StartupProbe)
}

func (p *pod) probe(probe podProbe) error {
	return restFrom(p.network, p.host, p.host, probe.HTTPGet.Port).Call(p.T.Context(), "GET", probe.HTTPGet.Path, "", nil)
}

func (p *pod) await(probe podProbe) {
	p.T.Helper()
	harness.Eventually(p.T, p.name+probe.HTTPGet.Path, func() error { return p.probe(probe) })
}

// The chart's command lines, probes and hook, unchanged, form a cluster and take a pod through an update.
func TestDeployChart(t *testing.T) {
	chart, w := renderChart(t), harness.NewNetwork(t, 5)
	if job := chart["Job"].Spec.Template.Spec.Containers[0]; !slices.Contains(job.Args, "--allow-absent") {
		t.Errorf("Argo CD renders the chart in this way, and its first sync would wait for pods: %q", job.Args)
	}
	var pods []*pod
	for i, kind := range []string{"StatefulSet", "StatefulSet", "StatefulSet", "Deployment"} {
		o := chart[kind]
		p := &pod{newContainer(t, w, i+1), fmt.Sprint(o.Metadata.Name, "-", i), o.Spec.Template.Spec.Containers[0]}
		p.run(chart, 1, 2, 3)
		// Kubernetes must neither restart a pod that waits for the others, nor send it clients.
		p.await(p.spec.LivenessProbe)
		if i < 2 && p.probe(p.spec.ReadinessProbe) == nil {
			t.Errorf("%s is ready without a cluster", p.name)
		}
		pods = append(pods, p)
	}
	pods[0].awaitCluster(4)
	for _, p := range pods {
		p.await(p.spec.ReadinessProbe)
	}
	alice := restFrom(w, 5, 4, 8080).SignUp(t, "alice", pods[0].invite())
	bob := restFrom(w, 5, 4, 8080).SignUp(t, "bob", pods[0].invite())
	alice.Send(t, "bob", "before")
	if restFrom(w, 5, 1, 9090).Call(t.Context(), "GET", "/healthz", "", nil) == nil {
		t.Error("another host reaches the admin API")
	}

	// The pod returns with its volume, at another address.
	p := pods[0]
	p.exec(p.spec.Lifecycle.PreStop.Exec.Command...)
	if p.probe(p.spec.ReadinessProbe) == nil {
		t.Error("a drained pod is ready")
	}
	p.Stop()
	check := slices.Concat([]string{"rookery"}, chart["Job"].Spec.Template.Spec.Containers[0].Args)
	if out, err := pods[3].command(append(check, "--wait=0s")...).CombinedOutput(); err == nil || !strings.Contains(string(out), "not OK") {
		t.Errorf("the upgrade check, while a data pod is down: %v: %s", err, out)
	}
	hook := slices.Concat(p.spec.Lifecycle.PreStop.Exec.Command, []string{"--wait=0s"})
	if out, err := pods[1].command(hook...).CombinedOutput(); err == nil || !strings.Contains(string(out), "not drained") {
		t.Errorf("the hook of a second data pod: %v: %s", err, out)
	}
	p.host = 5
	p.run(chart, 5, 2, 3)
	p.await(p.spec.ReadinessProbe)
	p.awaitCluster(4)
	p.exec(check...)
	alice.Send(t, "bob", "after")
	if got, err := bob.Poll(t.Context(), 0, "20s"); err != nil || len(got.Messages) != 2 {
		t.Errorf("%+v, %v", got, err)
	}
}
