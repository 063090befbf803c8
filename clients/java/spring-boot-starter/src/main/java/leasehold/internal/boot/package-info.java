/** The parts of the starter that need optional libraries. This package is not public API, and may change. */
package leasehold.internal.boot;
