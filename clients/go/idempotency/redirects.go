package idempotency

// This file tells a request that follows a stored redirect from a retry of the redirected request.
// crates/operations/idempotency-header.toml explains the rule.

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

var (
	redirectSyntax  = regexp.MustCompile(redirectPattern)
	locationSyntax  = regexp.MustCompile(locationPattern)
	authoritySyntax = regexp.MustCompile("(?s)" + authorityPattern)
	schemeSyntax    = regexp.MustCompile(schemePattern)
	hostSyntax      = regexp.MustCompile(hostPattern)
	escapeSyntax    = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)
)

// An address is the URL that the client requested, as far as the app can see it.
type address struct {
	schemes                 []string
	name, port, path, query string
	body                    []byte
}

func addressOf(r *http.Request, path, query string, body []byte) address {
	a, host := address{schemes: forwardedValues(r, schemeSyntax), path: path, query: query, body: body}, r.Host
	if a.schemes == nil && r.TLS != nil {
		a.schemes = []string{"https"}
	} else if a.schemes == nil {
		a.schemes = []string{"http"}
	}
	if hosts := forwardedValues(r, hostSyntax); hosts != nil {
		host = hosts[0]
	}
	a.name, a.port = splitHost(host)
	return a
}

func forwardedValues(r *http.Request, syntax *regexp.Regexp) (found []string) {
	for name, values := range r.Header {
		for _, value := range values {
			if match := syntax.FindStringSubmatch(strings.ToLower(name + ":" + value)); match != nil && match[1] == "" {
				found = append(found, "https")
			} else if match != nil {
				found = append(found, match[1])
			}
		}
	}
	slices.Sort(found)
	return found
}

func splitHost(host string) (name, port string) {
	parts := authoritySyntax.FindStringSubmatch(strings.ToLower(host))
	return parts[1], parts[2]
}

func splitLocation(location string) (scheme, host, path, query string) {
	parts := locationSyntax.FindStringSubmatch(location)
	return strings.ToLower(parts[1]), parts[2], parts[3], parts[4]
}

// unescape keeps invalid escapes, which [url.PathUnescape] rejects.
func unescape(text string) string {
	return escapeSyntax.ReplaceAllStringFunc(text, func(escape string) string {
		plain, _ := url.PathUnescape(escape)
		return plain
	})
}

func (r response) value(name string) string {
	var values []string
	for _, f := range r.headers {
		if f.name == name {
			values = append(values, f.value)
		}
	}
	return strings.Join(values, ", ")
}

func (a address) hashes() (body, addressHash string) {
	host := strings.TrimSuffix(a.name+":"+a.port, ":")
	joined := netstrings(strings.Join(a.schemes, ","), host, a.query)
	return fmt.Sprintf("%x", sha256.Sum256(a.body)), fmt.Sprintf("%x", sha256.Sum256(joined))
}

// redirectMarker returns the extra header to store if r redirects to this path at another address.
func (a address) redirectMarker(r response) []field {
	scheme, host, path, query := splitLocation(r.value("location"))
	if !slices.Contains(redirectStatuses, r.status) || host+path+query == "" {
		return nil
	}
	own := url.URL{Path: unescape(a.path)}
	if path = unescape(path); path == "" && host != "" {
		path = "/"
	} else if !strings.HasPrefix(path, "/") {
		path = own.ResolveReference(&url.URL{Path: path}).Path
	}
	name, port := splitHost(host)
	isElsewhere := strings.TrimPrefix(query, "?") != a.query ||
		host != "" && (name != a.name || port != a.port) ||
		scheme != "" && slices.ContainsFunc(a.schemes, func(seen string) bool { return seen != scheme })
	if !isElsewhere || !strings.HasSuffix(path, own.Path) {
		return nil
	}
	body, addressHash := a.hashes()
	return []field{{redirectHeader, body + " " + addressHash}}
}

// onwardLocation returns the Location of a marked redirect that another address got for the same
// body, or an empty string for any other record.
func (a address) onwardLocation(stored string) string {
	if !redirectSyntax.MatchString(stored) {
		return ""
	}
	r := decode(stored, "")
	body, addressHash, _ := strings.Cut(r.value(redirectHeader), " ")
	if ownBody, ownAddressHash := a.hashes(); body != ownBody || addressHash == ownAddressHash {
		return ""
	}
	return r.value("location")
}

func (a address) matchesLocation(location string) bool {
	_, host, _, query := splitLocation(location)
	name, port := splitHost(host)
	isHost := name == a.name && (port == a.port || port == "" || a.port == "")
	return (isHost || host == "") && unescape(strings.TrimPrefix(query, "?")) == unescape(a.query)
}
