package leasehold

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// A gateway is a running `leasehold serve`.
type gateway struct {
	*exec.Cmd
	address string // the host and the port
}

func startGateway(t *testing.T, store string, flags ...string) *gateway {
	t.Helper()
	// A new part of a Redis server may start in quarantine, which an attempt would not wait for.
	first := open(t, store)
	want(t, acquire(t, first, "connect").Release(), nil)
	want(t, first.Close(), nil)
	g := &gateway{Cmd: exec.Command(os.Getenv("LEASEHOLD_PROGRAM"), append([]string{"serve", "--store", store, "--listen=127.0.0.1:0"}, flags...)...)}
	g.SysProcAttr = endWithTests
	output, said := check(g.StderrPipe()), ""
	want(t, g.Start(), nil)
	t.Cleanup(g.kill)
	for lines := bufio.NewScanner(output); lines.Scan(); said += lines.Text() {
		if _, url, found := strings.Cut(lines.Text(), " at http"); found {
			_, g.address, _ = strings.Cut(strings.Fields(url)[0], "://")
			go io.Copy(io.Discard, output)
			return g
		}
	}
	t.Fatalf("the gateway did not start: %s", said)
	return nil
}

func (g *gateway) kill() {
	g.Process.Kill()
	g.Wait()
}

// ownStore returns a part of the Redis server that no other test uses.
func ownStore(t *testing.T) string {
	if os.Getenv("SHARED_REDIS") != "" { // it ends with a prefix
		return redisURL + t.Name() + "/"
	}
	return redisURL + "&prefix=" + t.Name() + "/"
}

func openGateway(t *testing.T, config Config) *Client {
	config.Store = "http://" + startGateway(t, ownStore(t), "--no-auth").address
	return openWith(t, config)
}

// writeTokens returns a --tokens file in which each token may lock the keys under "app/".
func writeTokens(t *testing.T, tokens ...string) string {
	file, text := filepath.Join(t.TempDir(), "tokens.toml"), ""
	for i, token := range tokens {
		text += fmt.Sprintf("[[token]]\nname = \"app%d\"\nsha256 = \"%x\"\nallow = [{ prefix = \"app/\", verbs = [\"acquire\"] }]\n", i, sha256.Sum256([]byte(token)))
	}
	want(t, os.WriteFile(file, []byte(text), 0o600), nil)
	return file
}

// writeCertificates returns the files of a CA, and of a certificate for both ends of a connection.
func writeCertificates(t *testing.T) (ca, cert, key string) {
	dir := t.TempDir()
	write := func(name, kind string, der []byte) string {
		want(t, os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600), nil)
		return filepath.Join(dir, name)
	}
	template := func(name string) (*x509.Certificate, *ecdsa.PrivateKey) {
		return &x509.Certificate{
			SerialNumber: big.NewInt(int64(len(name))), Subject: pkix.Name{CommonName: name},
			NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), BasicConstraintsValid: true,
		}, check(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	}
	root, rootKey := template("ca")
	root.IsCA, root.KeyUsage = true, x509.KeyUsageCertSign
	leaf, leafKey := template("leaf")
	leaf.IPAddresses = []net.IP{net.IPv4(127, 0, 0, 1)}
	return write("ca.pem", "CERTIFICATE", check(x509.CreateCertificate(rand.Reader, root, root, rootKey.Public(), rootKey))),
		write("cert.pem", "CERTIFICATE", check(x509.CreateCertificate(rand.Reader, leaf, root, leafKey.Public(), rootKey))),
		write("key.pem", "PRIVATE KEY", check(x509.MarshalPKCS8PrivateKey(leafKey)))
}

func awaitRenewal(t *testing.T, h *Hold) {
	t.Helper()
	before := time.Now().Add(h.Remaining())
	eventually(t, func() bool { return h.Err() != nil || h.Remaining()-time.Until(before) > time.Second })
}

func TestAHoldFailsOverWithAClientCertificate(t *testing.T) {
	t.Parallel()
	ca, cert, key := writeCertificates(t)
	flags := []string{"--tls-cert", cert, "--tls-key", key, "--tls-client-ca", ca, "--tokens", writeTokens(t, "sesame")}
	first, second := startGateway(t, ownStore(t), flags...), startGateway(t, ownStore(t), flags...)
	config := Config{
		Store:       "https://" + first.address + "," + second.address + "?ca=" + ca,
		Credentials: func(context.Context) (Credentials, error) { return Credentials{Password: "sesame"}, nil },
	}
	// A server that rejects the client may reset the connection before its reason is read.
	if err := errOf(openWith(t, config).Acquire(background, "app/k", Wait(0))); !errors.Is(err, ErrDenied) && !errors.Is(err, ErrUnavailable) {
		t.Fatalf("got the error %v without a client certificate", err)
	}
	config.Store += "&cert=" + cert + "&key=" + key
	c := openWith(t, config)
	want(t, errOf(c.Acquire(background, "other/k")), ErrDenied)
	h := acquire(t, c, "app/k", TTL(15*time.Second))
	waiting := later(func() error { return c.WithLock(background, "app/k", nothing) })
	first.kill()
	awaitRenewal(t, h)
	want(t, h.Release(), nil)
	want(t, receive(t, waiting), nil)
}

func TestARotatedTokenCostsNoHold(t *testing.T) {
	t.Parallel()
	tokens, file := writeTokens(t, "old", "new"), filepath.Join(t.TempDir(), "token")
	url := "http://" + startGateway(t, ownStore(t), "--tokens", tokens).address
	var current atomic.Value
	rotate := func(token string) {
		current.Store(token)
		want(t, os.WriteFile(file, []byte(token+"\n"), 0o600), nil)
	}
	rotate("old")
	callback := func(context.Context) (Credentials, error) { return Credentials{Password: current.Load().(string)}, nil }
	clients := []*Client{openWith(t, Config{Store: url, Credentials: callback}), open(t, url+"?credentials_file="+file)}
	holds := []*Hold{acquire(t, clients[0], "app/callback", long), acquire(t, clients[1], "app/file", long)}
	rotate("new")
	want(t, os.Rename(writeTokens(t, "new"), tokens), nil)
	outdated := openWith(t, Config{Store: url, CredentialsCommand: []string{"echo", "old"}})
	eventually(t, func() bool { return errOf(outdated.Acquire(background, "app/old", Shared(), Wait(0))) != nil })
	for i, h := range holds {
		want(t, h.Release(), nil)
		acquire(t, clients[i], h.Key(), Wait(0))
	}
}

func TestAGatewayRejectsTheOptionsOfAStore(t *testing.T) {
	t.Parallel()
	url := "http://" + startRelay(t, "127.0.0.1").address
	for _, config := range []Config{{History: true}, {NoHistory: true}, {Linger: time.Second}, {Demand: "line"}} {
		config.Store = url
		want(t, errOf(config.Open(background)), errors.ErrUnsupported)
	}
	want(t, errOf(Open(background, url+"?prefix=app/")), ErrInvalid)
}

func TestJobControlsWorkThroughAGateway(t *testing.T) {
	t.Parallel()
	c := openGateway(t, Config{})
	run := check(c.BeginJob(background, "report", rareEvening, long))
	want(t, run.Fail(1), nil)
	if pause := check(c.PauseJob(background, "report", "audit")); pause.Reason != "audit" || !check(c.ResumeJob(background, "report")) {
		t.Errorf("got %+v", pause)
	}
	if !check(c.RetryJob(background, "report", "fixed")).IsAllowed {
		t.Fatal("the retry was not allowed")
	}
	if got := describeRun(check(c.BeginJob(background, "report", rareEvening, long))); got != "2020-07-01T23:30:00-04:00 #2" {
		t.Errorf("got %s", got)
	}
}

func TestAHoldIsHandedOverThroughAGateway(t *testing.T) {
	t.Parallel()
	c := openGateway(t, Config{})
	want(t, errOf(acquire(t, c, "tied", long).Detach(background)), ErrInvalid)
	h := acquire(t, c, "k", Detached(), TTL(12*time.Second))
	token, other := check(h.Detach(background)), open(t, c.config.Store)
	adopted := check(other.Adopt(background, "k", token))
	want(t, c.Close(), nil)
	awaitRenewal(t, adopted)
	if adopted.Fence() != h.Fence() {
		t.Errorf("got the fencing token %d, want %d", adopted.Fence(), h.Fence())
	}
	want(t, adopted.Release(), nil)
	want(t, errOf(other.Adopt(background, "k", token)), ErrLost)
}

func TestAHugeResultIsStillDoneThroughAGateway(t *testing.T) {
	t.Parallel()
	c, runs := openGateway(t, Config{}), 0
	work := func(context.Context, uint64) (string, error) {
		runs++
		return strings.Repeat("é", 300_000), nil
	}
	want(t, errOf(Idempotent(background, c, "id", work)), ErrNoResult)
	want(t, errOf(Idempotent(background, c, "id", work)), ErrNoResult)
	if runs != 1 {
		t.Errorf("the work ran %d times", runs)
	}
}

func TestMetricsCountThroughAGateway(t *testing.T) {
	t.Parallel()
	c := openGateway(t, Config{MetricKeys: []string{"a"}})
	wantTotal(t, c, "leasehold_held", "a", 0)
	h := acquire(t, c, "a", long)
	waiting := later(func() error { return c.WithLock(background, "a", nothing) })
	wantTotal(t, c, "leasehold_held", "a", 1)
	wantTotal(t, c, "leasehold_waiting", "a", 1)
	check(c.Break(background, "a", "stuck"))
	want(t, h.Err(), ErrLost)
	want(t, receive(t, waiting), nil)
	wantTotal(t, c, "leasehold_losses_total", "a", 1)
	wantTotal(t, c, "leasehold_acquisitions_total", "a", 2)
	check(c.Take(background, "rate", "5/h", Permits(3), Wait(patience)))
	wantTotal(t, c, "leasehold_permits_total", "*", 3)
}

// There are more waiters than a client has connections.
func TestWaitersDoNotDelayRenewalsAtAGateway(t *testing.T) {
	t.Parallel()
	c := openGateway(t, Config{})
	other := open(t, c.config.Store)
	var holds []*Hold
	var waits []<-chan error
	for i := 0; i < 70; i++ {
		key := fmt.Sprint("k", i)
		holds = append(holds, acquire(t, other, key, long))
		waits = append(waits, later(func() error { return c.WithLock(background, key, nothing) }))
	}
	h := acquire(t, c, "own", TTL(12*time.Second))
	awaitRenewal(t, h)
	want(t, h.Release(), nil)
	for i, h := range holds {
		want(t, h.Release(), nil)
		want(t, receive(t, waits[i]), nil)
	}
}
