//go:build !linux

package embedded

// Only Linux can run an executable from memory.
var memoryLocations []location
