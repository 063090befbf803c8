/**
 * Internal support for deadlines, threads, JSON and the child's binary. This package depends on no other part of the
 * client except {@code leasehold.credentials}. It is not public API, and may change.
 */
package leasehold.internal;
