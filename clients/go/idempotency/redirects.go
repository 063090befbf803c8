package idempotency

// This file contains a request's address, which decides whether it follows a stored redirect and may
// get a replay. crates/operations/idempotency-header.toml explains the rules.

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
	addressSyntax   = regexp.MustCompile(addressPattern)
	escapeSyntax    = regexp.MustCompile(`%[0-9A-Fa-f]{2}`)
)

// An address is the URL that the client requested, as far as the app can see it.
type address struct {
	schemes                 []string
	name, port, path, query string
	body                    []byte
	// The stored hosts that this request matches. Its own response is stored with the first.
	hosts []string
}

func addressOf(r *http.Request, path, query string, body []byte) address {
	a, host := address{schemes: forwardedValues(r, schemeSyntax), path: path, query: query, body: body}, r.Host
	if a.schemes == nil && r.TLS != nil {
		a.schemes = []string{"https"}
	} else if a.schemes == nil {
		a.schemes = []string{"http"}
	}
	forwarded := forwardedValues(r, hostSyntax)
	if forwarded != nil {
		host = forwarded[0]
	}
	a.name, a.port = splitHost(host)
	a.hosts = hostsOf(r.Host, forwarded)
	return a
}

func hostsOf(authority string, forwarded []string) (hashes []string) {
	own := hostName(authority)
	name, kinds := own, []string{"direct", "forwarded"}
	if forwarded != nil {
		var names []string
		for _, host := range forwarded {
			names = append(names, hostName(host))
		}
		slices.Sort(names)
		name, kinds = strings.Join(slices.Compact(names), ","), []string{"forwarded"}
		if own == name || !strings.Contains(own, ".") {
			kinds = append(kinds, "direct")
		}
	}
	for _, kind := range kinds {
		hashes = append(hashes, fmt.Sprintf("%x", sha256.Sum256([]byte(kind+" "+name))))
	}
	return hashes
}

func hostName(authority string) string {
	name, _ := splitHost(authority)
	if name = strings.TrimSuffix(name, "."); addressSyntax.MatchString(name) {
		return ""
	}
	return name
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
