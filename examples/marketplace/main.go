// Command marketplace is a small shop whose orders have a chat. It starts its own Rookery node.
// README.md is the guide.
package main

import (
	"context"
	"crypto/rand"
	"embed"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/signal"
	"path"
	"syscall"
	"time"
)

//go:embed page
var page embed.FS

func main() {
	listen := flag.String("listen", "127.0.0.1:8090", "address of the shop")
	address := flag.String("node", "127.0.0.1:8091", "address for the node that it starts")
	binary := flag.String("rookery", "", "the rookery program (default: build it from this checkout)")
	flag.Parse()
	if err := run(*listen, *address, *binary); err != nil {
		log.Fatal(err)
	}
}

func run(listen, address, binary string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	listener, err := net.Listen("tcp", listen)
	if err != nil {
		return fmt.Errorf("%w; choose another address with -listen", err)
	}
	defer func() { _ = listener.Close() }()
	home, secret := "http://"+listener.Addr().String(), []byte(rand.Text())
	n := &node{binary: binary, address: address}
	defer func() { err = errors.Join(err, n.stop()) }()
	api, err := n.start(ctx, home+"/webhook", secret)
	if err != nil {
		return err
	}
	s := &shop{api: api, abandoned: make(chan string, 1000)}
	if err := s.seed(ctx); err != nil {
		return err
	}
	script, err := copyScript(ctx, api.url)
	if err != nil {
		return err
	}
	go s.unlinkAbandoned(ctx)

	mux := http.NewServeMux()
	mux.Handle("GET /rookery-chat.js", script)
	s.routes(mux)
	mux.Handle("POST /webhook", assistant{api, secret})
	// The page reaches the node on its own origin, with its device's token. The proxy adds no key.
	mux.Handle("/chat/", http.StripPrefix("/chat", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", "default-src 'self'; img-src 'self' blob:; media-src 'self' blob:")
		http.ServeFileFS(w, r, page, path.Join("page", r.URL.Path))
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	fmt.Println("Open", home, "in two windows. Ctrl-C stops the shop and deletes its data.")
	if err := server.Serve(listener); ctx.Err() == nil {
		return err
	}
	return nil
}
