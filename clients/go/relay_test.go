package leasehold

import (
	"net"
	"sync"
	"testing"
)

// A relay passes TCP to the Redis server or a gateway. It counts, freezes and refuses.
type relay struct {
	address string
	target  string
	said    transcript

	mu          sync.Mutex
	thawed      sync.Cond
	frozen      bool
	refuses     bool
	dead        bool
	connections int
	sockets     []net.Conn
}

func startRelay(t *testing.T, host string) *relay { return startRelayTo(t, host, redisAddr) }

func startRelayTo(t *testing.T, host, target string) *relay {
	listener := check(net.Listen("tcp", host+":0"))
	r := &relay{address: listener.Addr().String(), target: target}
	r.thawed.L = &r.mu
	t.Cleanup(func() {
		listener.Close()
		r.kill()
	})
	go func() {
		for {
			caller, err := listener.Accept()
			if err != nil {
				return
			}
			r.change(func() { r.connect(caller) })
		}
	}()
	return r
}

func (r *relay) connect(caller net.Conn) {
	if r.refuses || r.dead {
		caller.Close()
		return
	}
	server := check(net.Dial("tcp", r.target))
	r.connections++
	r.sockets = append(r.sockets, caller, server)
	go r.pass(caller, server, &r.said)
	go r.pass(server, caller, new(transcript))
}

func (r *relay) pass(from, to net.Conn, record *transcript) {
	defer to.Close()
	for data := make([]byte, 1<<14); ; {
		n, err := from.Read(data)
		r.mu.Lock()
		for r.frozen {
			r.thawed.Wait()
		}
		r.mu.Unlock()
		if err != nil {
			return
		}
		record.Write(data[:n])
		to.Write(data[:n])
	}
}

func (r *relay) change(step func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	step()
	r.thawed.Broadcast()
}

// kill keeps the port, so that no other test gets it before a restart.
func (r *relay) kill() {
	r.change(func() {
		r.dead, r.frozen = true, false
		for _, socket := range r.sockets {
			socket.Close()
		}
	})
}

func (r *relay) step(verb string) (count any) {
	switch verb {
	case "kill":
		r.kill()
	case "restart":
		r.change(func() { r.dead = false })
	case "freeze", "thaw":
		r.change(func() { r.frozen = verb == "freeze" })
	case "refuse":
		r.change(func() { r.refuses = true })
	case "connections":
		r.change(func() { count = r.connections })
	case "requests":
		count = r.said.count("POST /")
	default:
		panic("a relay has no step " + verb)
	}
	return count
}
