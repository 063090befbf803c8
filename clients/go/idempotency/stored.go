package idempotency

// This file encodes and decodes stored responses, in the same format as the Python and Node
// middleware.

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"leasehold"
)

var storedSyntax, acceptedSyntax = regexp.MustCompile(storedPattern), regexp.MustCompile(acceptedPattern)

type field struct{ name, value string }

type response struct {
	status  int
	headers []field
	body    []byte
}

func netstrings(parts ...string) (joined []byte) {
	for _, part := range parts {
		joined = fmt.Appendf(joined, "%d:%s,", len(part), part)
	}
	return joined
}

func onlyLocation(headers []field) []field {
	return slices.DeleteFunc(slices.Clone(headers), func(f field) bool { return f.name != "location" && f.name != redirectHeader })
}

// encode returns the most complete form of the response that fits in a result.
func (r response) encode(host string) string {
	text := func(kept []field, content string) (string, bool) {
		var lines []byte
		for _, f := range kept { // net/http also replaces line breaks with spaces
			lines = fmt.Appendf(lines, "%s:%s\n", f.name, strings.NewReplacer("\n", " ", "\r", " ").Replace(f.value))
		}
		form := fmt.Sprintf("%s %d %s %s %s", storedFormat, r.status, base64.StdEncoding.EncodeToString(lines), content, host)
		return form, len(form)+len(`""`) <= leasehold.MaxResultBytes
	}
	if len(r.body) <= maxStoredBody { // the recorder truncates a longer body
		if form, fits := text(r.headers, base64.StdEncoding.EncodeToString(compress(r.body))); fits {
			return form
		}
	}
	form, fits := text(onlyLocation(r.headers), "-")
	if !fits {
		form, _ = text(nil, "-")
	}
	return form
}

// hostOf returns the hash of the host name that a stored response was sent to, if it has one.
func hostOf(stored string) string {
	if parts := storedSyntax.FindStringSubmatch(stored); parts != nil {
		return parts[4]
	}
	return ""
}

// compressors are reused, because each one allocates about a megabyte.
var compressors = sync.Pool{New: func() any {
	writer, _ := gzip.NewWriterLevel(nil, gzip.BestCompression)
	return writer
}}

// compress cannot fail, because the level is valid and the output is a buffer.
func compress(body []byte) []byte {
	var packed bytes.Buffer
	writer := compressors.Get().(*gzip.Writer)
	defer compressors.Put(writer)
	writer.Reset(&packed)
	_, _ = writer.Write(body)
	_ = writer.Close()
	return packed.Bytes()
}

func decompress(packed []byte) ([]byte, error) {
	reader, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(reader, maxDecompressedBody+1))
	if len(body) > maxDecompressedBody {
		return nil, errors.New("the stored body is too large")
	}
	return body, err
}

// decode rebuilds a stored response for a client whose Accept-Encoding header is accepted.
func decode(stored, accepted string) (r response) {
	parts := storedSyntax.FindStringSubmatch(stored)
	if parts == nil {
		return outcomeUnknown
	}
	r.status, _ = strconv.Atoi(parts[1])
	lines, err := base64.StdEncoding.DecodeString(parts[2])
	var codings []string
	for _, line := range strings.Split(string(lines), "\n") {
		if name, value, ok := strings.Cut(line, ":"); ok {
			if r.headers = append(r.headers, field{name, value}); name == "content-encoding" {
				codings = append(codings, strings.ToLower(value))
			}
		}
	}
	coding := strings.Join(codings, ",")
	isAccepted := coding == "" || slices.ContainsFunc(strings.Split("identity,"+strings.ToLower(accepted), ","), func(item string) bool {
		match := acceptedSyntax.FindStringSubmatch(item)
		return match != nil && match[1] == coding
	})
	if parts[3] == "-" || !isAccepted && coding != "gzip" {
		return r.withoutBody()
	}
	if err == nil {
		r.body, err = base64.StdEncoding.DecodeString(parts[3])
	}
	if err == nil && !strings.HasPrefix(stored, plainFormat) {
		r.body, err = decompress(r.body)
	}
	if err == nil && !isAccepted {
		r.headers = slices.DeleteFunc(r.headers, func(f field) bool { return f.name == "content-encoding" })
		r.body, err = decompress(r.body)
	}
	if err != nil {
		return outcomeUnknown
	}
	return r
}

// withoutBody returns the replay of a response whose body cannot be sent. A success becomes an
// error, because the client would take the empty body for its result.
func (r response) withoutBody() response {
	kept := append(onlyLocation(r.headers), field{omittedHeader, "true"})
	if r.status >= http.StatusMultipleChoices {
		return response{r.status, kept, nil}
	}
	kept = append(kept, field{statusHeader, strconv.Itoa(r.status)})
	return response{responseUnavailable.status, append(kept, responseUnavailable.headers...), responseUnavailable.body}
}
