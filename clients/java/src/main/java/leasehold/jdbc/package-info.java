/** Fenced transactions on the application's own connection. {@link leasehold.jdbc.Database} is the entry point. */
package leasehold.jdbc;
