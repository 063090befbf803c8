/** Inspects open transactions. These classes need java.sql or spring-tx, so they are loaded only on use. */
package leasehold.internal.transactions;
