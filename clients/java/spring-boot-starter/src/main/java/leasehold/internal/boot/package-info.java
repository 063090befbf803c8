/** The parts of the starter that need optional libraries. This package is no API, and changes without notice. */
package leasehold.internal.boot;
