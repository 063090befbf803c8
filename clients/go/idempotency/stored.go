package idempotency

// The stored form of a response, which the middleware of Python and Node shares.

import (
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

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
	return slices.DeleteFunc(slices.Clone(headers), func(f field) bool { return f.name != "location" })
}

func (r response) encode() string {
	text := func(kept []field, content string) string {
		var lines []byte
		for _, f := range kept { // net/http also sends a space for a line break
			lines = fmt.Appendf(lines, "%s:%s\n", f.name, strings.NewReplacer("\n", " ", "\r", " ").Replace(f.value))
		}
		return fmt.Sprintf("%s %d %s %s", storedFormat, r.status, base64.StdEncoding.EncodeToString(lines), content)
	}
	for _, form := range []string{text(r.headers, base64.StdEncoding.EncodeToString(r.body)), text(onlyLocation(r.headers), "-")} {
		if len(form)+len(`""`) <= leasehold.MaxResultBytes {
			return form
		}
	}
	return text(nil, "-")
}

// decode returns the response for a client with this Accept-Encoding.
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
		return response{r.status, append(onlyLocation(r.headers), field{omittedHeader, "true"}), nil}
	}
	body := base64.NewDecoder(base64.StdEncoding, strings.NewReader(parts[3]))
	if err == nil && !isAccepted {
		r.headers = slices.DeleteFunc(r.headers, func(f field) bool { return f.name == "content-encoding" })
		body, err = gzip.NewReader(body)
	}
	if err == nil {
		r.body, err = io.ReadAll(body)
	}
	if err != nil {
		return outcomeUnknown
	}
	return r
}
