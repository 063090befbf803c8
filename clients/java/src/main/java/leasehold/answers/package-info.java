/** Immutable, typed responses from the child process, with all their fields. */
package leasehold.answers;
