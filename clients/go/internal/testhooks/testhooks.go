// Package testhooks gives leaseholdtest access to unexported parts of the client. Package leasehold
// sets these functions during initialization. It imports this package, so a client appears as any.
package testhooks

var (
	// Store returns the name of the client's store.
	Store func(client any) string
	// Call sends a request with the given fields, and returns its numeric response, if any.
	Call func(client any, op string, fields map[string]any) (uint64, error)
)
