package leasehold.internal;

/**
 * A marker service provided by each module that bundles a binary. The JVM resolves the providers of any service that
 * the client uses, so an application needs only {@code requires leasehold}. {@link Program} does not load the service,
 * because a shaded jar may keep only one of several {@code META-INF/services} files.
 */
public interface Carrier {
}
