// Shop is the test application for clients/header/play.py. It installs the idempotency middleware
// either before or after compression.
package main

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"leasehold"
	"leasehold/idempotency"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func userID(r *http.Request) string { return r.Header.Get("X-User") }

func handle(w http.ResponseWriter, r *http.Request) {
	var plan struct {
		Status  int
		Mode    string
		Headers map[string]string
	}
	must(0, json.Unmarshal([]byte(r.Header.Get("X-Plan")), &plan))
	runs := must(os.OpenFile("runs", os.O_APPEND|os.O_WRONLY, 0))
	defer runs.Close()
	fmt.Fprintf(runs, "%s\n", must(io.ReadAll(r.Body)))
	for _, err := os.Stat("gate"); err == nil; _, err = os.Stat("gate") {
		time.Sleep(10 * time.Millisecond)
	}
	if plan.Mode == "throw" || r.Context().Err() != nil {
		panic("planned")
	}
	for name, value := range plan.Headers {
		w.Header().Set(name, strings.ReplaceAll(value, "é", "\xe9"))
	}
	w.WriteHeader(plan.Status)
	answer := must(os.ReadFile("answer"))
	for _, part := range [][]byte{answer[:len(answer)/2], answer[len(answer)/2:]} {
		if _, err := w.Write(part); err != nil && len(part) > 0 {
			return
		}
		if plan.Mode != "whole" {
			w.(http.Flusher).Flush()
		}
		if plan.Mode == "break" {
			panic(http.ErrAbortHandler)
		}
	}
}

type packer struct {
	http.ResponseWriter
	to io.Writer
}

func (p packer) Write(chunk []byte) (int, error) { return p.to.Write(chunk) }

func compress(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Accept-Encoding") == "gzip" {
			w.Header().Set("Content-Encoding", "gzip")
			to := gzip.NewWriter(w)
			defer to.Close()
			w = packer{w, to}
		}
		next.ServeHTTP(w, r)
	})
}

func recovering(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if value := recover(); value == "planned" {
				w.WriteHeader(http.StatusInternalServerError)
			} else if value != nil {
				panic(value)
			}
		}()
		next.ServeHTTP(w, r)
	})
}

func main() {
	client := must(leasehold.Config{Store: os.Args[2], ResponseTimeout: 20 * time.Second}.Open(context.Background()))
	must(0, os.Chdir(os.Args[3]))
	mux := http.NewServeMux()
	var orders, site http.Handler = http.HandlerFunc(handle), mux
	if os.Args[1] == "before" {
		orders = compress(orders)
	} else {
		site = compress(site)
	}
	once, err := idempotency.Middleware(client, idempotency.Config{Caller: userID})
	if err != nil {
		log.Fatal(err)
	}
	mux.Handle("/", once(orders))
	mux.Handle("/mounted/", http.StripPrefix("/mounted", once(orders)))
	mux.Handle("/twice", once(once(orders)))
	lenient := idempotency.Config{Caller: userID, Stores: func(status int) bool { return status < 500 }, AnyHost: true}
	mux.Handle("/lenient", must(idempotency.Middleware(client, lenient))(orders))
	strict := idempotency.Config{Caller: userID, Required: true, Stores: func(int) bool { return true }, Headers: []string{"X-Receipt"}, MaxBody: 100}
	mux.Handle("/strict", must(idempotency.Middleware(client, strict))(orders))
	for _, wrong := range []idempotency.Config{{}, {Caller: userID, Headers: []string{"Set-Cookie"}}} {
		if _, err := idempotency.Middleware(client, wrong); err == nil {
			log.Fatal("a config that could share secrets is accepted")
		}
	}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	fmt.Println(listener.Addr().(*net.TCPAddr).Port)
	log.Fatal(http.Serve(listener, recovering(site)))
}
