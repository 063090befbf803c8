/** Deadlines, threads and JSON. This package uses no other part of the client, and is no API: it may change. */
package leasehold.internal;
