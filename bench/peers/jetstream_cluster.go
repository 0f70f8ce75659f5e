package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// awaitJetStream waits until one server leads all the others. Before that, a request for a
// replicated stream is refused or gets no answer.
func awaitJetStream(ctx context.Context, c cluster) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		for _, s := range c {
			if n, err := currentFollowers(ctx, s.api); err == nil && n == len(c)-1 {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("jetstream: the servers did not form a cluster: %w; %s", ctx.Err(), c[0].logTail())
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// currentFollowers asks a server's monitoring port how many servers follow it and are up to date.
func currentFollowers(ctx context.Context, api string) (n int, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+api+"/jsz", nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()

	var status struct {
		Meta struct {
			Replicas []struct{ Current, Offline bool }
		} `json:"meta_cluster"`
	}
	if err := json.NewDecoder(response.Body).Decode(&status); err != nil {
		return 0, err
	}
	for _, r := range status.Meta.Replicas {
		if r.Current && !r.Offline {
			n++
		}
	}
	return n, nil
}
