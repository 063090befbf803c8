package idempotency

import (
	"bufio"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// A recorder forwards a response and keeps a copy. The HTTP client must not see the end of the
// response before the result is recorded. Without a Content-Length, the server finishes the
// response only after the middleware returns. With one, the recorder holds back the last byte.
type recorder struct {
	http.ResponseWriter
	response
	names     []string // headers to copy
	remaining int64    // body bytes still expected; negative without a Content-Length
	lastByte  []byte
}

func (r *recorder) WriteHeader(status int) {
	if r.status == 0 && status >= http.StatusOK {
		r.status, r.remaining = status, -1
		for name, values := range r.Header() {
			for _, value := range values {
				if name := strings.ToLower(name); slices.Contains(r.names, name) {
					r.headers = append(r.headers, field{name, value})
				}
			}
		}
		if slices.Contains(bodilessStatuses, status) {
			r.remaining = 0
		} else if length, err := strconv.ParseInt(r.Header().Get("Content-Length"), 10, 64); err == nil {
			r.remaining = length
		}
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) begin() {
	if r.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
}

func (r *recorder) Write(chunk []byte) (int, error) {
	r.begin()
	size := len(chunk)
	if slices.Contains(bodilessStatuses, r.status) {
		return r.ResponseWriter.Write(chunk)
	}
	if r.remaining >= 0 && int64(size) > r.remaining {
		return 0, http.ErrContentLength
	}
	r.body = append(r.body, chunk[:min(size, maxStoredBody+1-len(r.body))]...) // the extra byte marks a truncated copy
	if r.remaining -= int64(size); r.remaining == 0 && size > 0 {
		chunk, r.lastByte = chunk[:size-1], []byte{chunk[size-1]}
	}
	// If the client has disconnected, hide the error so that the handler continues, as long as the
	// response may still be stored.
	if n, err := r.ResponseWriter.Write(chunk); err != nil && len(r.body) > maxStoredBody {
		return n, err
	}
	return size, nil
}

func (r *recorder) Flush() {
	if r.begin(); r.remaining != 0 {
		_ = http.NewResponseController(r.ResponseWriter).Flush()
	}
}

// Hijack fails, because the response would bypass the recorder.
func (r *recorder) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return nil, nil, http.ErrNotSupported
}

// Unwrap supports [http.ResponseController].
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
