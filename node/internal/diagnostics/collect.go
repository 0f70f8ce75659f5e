// Package diagnostics builds the debug archive, which an operator attaches to a bug report.
//
// Each node collects its own files into a Bundle, without depending on its event loops, its disk
// or a leader. The node that was asked merges the bundles. The archive is meant to be shared with
// outsiders, so each node redacts its own files.
package diagnostics

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
)

// Collector collects the files of one node. All fields must be set, and any goroutine may call the functions.
type Collector struct {
	Logs                    *Logs
	Metrics                 prometheus.Gatherer
	View                    func() *control.View
	About, Settings, Status func(context.Context) (any, error)
}

// Bundle is one node's part of the archive. Its JSON is part of the protocol between nodes.
type Bundle struct {
	// Zip holds the files. They stay compressed to save memory, because one node holds all bundles at once.
	Zip     []byte            `json:"zip"`
	Missing []observe.Missing `json:"missing"`
}

// source writes the content of one file.
type source func(context.Context, io.Writer) error

// content is what a source has produced.
type content struct {
	data []byte
	err  error
}

var errHung = fmt.Errorf("not collected within %v", limits.DebugCollect)

// Collect runs all sources concurrently, and reports the sources that fail or hang as missing.
func (c Collector) Collect(ctx context.Context, withStatus bool) (Bundle, error) {
	ctx, cancel := context.WithTimeout(ctx, limits.DebugCollect)
	defer cancel()
	sources := map[string]source{
		"about.json":     asJSON(c.About),
		"settings.json":  asJSON(c.Settings),
		"metrics.txt":    c.writeMetrics,
		"log.txt":        c.Logs.general.copyTo,
		"slow-sends.txt": c.Logs.slowSends.copyTo,
		"goroutines.txt": profile("goroutine", 1), // pprof's debug=2 would print function arguments, which may be parts of a key
		"heap.pprof":     profile("heap", 0),
		"cpu.pprof":      profileCPU,
	}
	if withStatus {
		sources["status.json"] = asJSON(c.Status)
	}
	running := map[string]<-chan content{}
	for name, s := range sources {
		running[name] = start(ctx, s)
	}

	var bundle Bundle
	var zipped bytes.Buffer
	archive, redactor := zip.NewWriter(&zipped), newRedactor(c.View())
	for _, name := range slices.Sorted(maps.Keys(running)) {
		file := await(ctx, running[name])
		if file.err != nil {
			bundle.Missing = append(bundle.Missing, observe.Missing{File: name, Error: redactor.redact(file.err.Error())})
			continue
		}
		if !strings.HasSuffix(name, ".pprof") {
			file.data = []byte(redactor.redact(string(file.data)))
		}
		if err := addFile(archive, name, file.data); err != nil {
			return Bundle{}, err
		}
	}
	err := archive.Close()
	bundle.Zip = zipped.Bytes()
	return bundle, err
}

// start runs a source in its own goroutine. The goroutine may never end, because the source may need a lock that a hung
// component holds.
func start(ctx context.Context, s source) <-chan content {
	done := make(chan content, 1)
	go func() {
		var b bytes.Buffer
		err := s(ctx, &b)
		done <- content{b.Bytes(), err}
	}()
	return done
}

// await waits for a source's content. It returns the content of a finished source even after the
// deadline, because an earlier source may have used up the time.
func await(ctx context.Context, done <-chan content) content {
	select {
	case c := <-done:
		return c
	case <-ctx.Done():
	}
	if len(done) > 0 {
		return <-done
	}
	return content{err: errHung}
}

func asJSON(get func(context.Context) (any, error)) source {
	return func(ctx context.Context, w io.Writer) error {
		value, err := get(ctx)
		if err != nil {
			return err
		}
		return writeJSON(w, value)
	}
}

func writeJSON(w io.Writer, value any) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false) // the redactor would take the backslash of an escaped & for the end of a URL
	e.SetIndent("", "  ")
	return e.Encode(value)
}

func (c Collector) writeMetrics(_ context.Context, w io.Writer) error {
	families, err := c.Metrics.Gather()
	for _, f := range families {
		_, failed := expfmt.MetricFamilyToText(w, f)
		err = errors.Join(err, failed)
	}
	return err
}

func profile(name string, format int) source {
	return func(_ context.Context, w io.Writer) error { return pprof.Lookup(name).WriteTo(w, format) }
}

func profileCPU(ctx context.Context, w io.Writer) error {
	if err := pprof.StartCPUProfile(w); err != nil {
		return err
	}
	defer pprof.StopCPUProfile()

	select {
	case <-time.After(limits.DebugCPUProfile):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
