package leasehold;

import java.util.List;

/**
 * The state of a key. It may be outdated as soon as it is read.
 *
 * @param holders the clients that hold the key
 * @param waiters the clients that wait for the key, in their order
 * @param inQuarantine whether the store may have forgotten holders, so that the key is not known to be free
 */
public record Inspection(List<Party> holders, List<Party> waiters, boolean inQuarantine) {
}
