/**
 * The Spring Boot starter, which provides {@link leasehold.boot.Locked}, {@link leasehold.boot.Idempotent} and
 * {@link leasehold.boot.OncePerPeriod}, and auto-configures a {@link leasehold.Leasehold} bean.
 */
package leasehold.boot;
