package leasehold.internal;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.Closeable;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import java.util.UUID;

/**
 * Provides the bundled binary as an open, unlinked file on Linux. Kubernetes mounts an {@code emptyDir} with mode 777,
 * so other users could replace any named file in it, but they cannot replace a file descriptor in {@code /proc}.
 */
final class UnlinkedFile {
    /** Keeps the descriptor open for all children, until this class is unloaded. */
    private static Closeable reader;
    private static Path descriptor;

    private UnlinkedFile() {
    }

    /** Returns a path through which this process's children can execute the binary. */
    static synchronized Path provide(Path folder, Cache.Content content) throws IOException {
        if (descriptor != null) {
            return descriptor;
        }
        String name = Program.NAME + "-" + UUID.randomUUID();
        Closeable writer = Files.newByteChannel(folder.resolve(name), Set.of(CREATE_NEW, WRITE),
                PosixFilePermissions.asFileAttribute(FilePermissions.OWNER_ONLY));
        try (writer) {
            Files.delete(folder.resolve(name));
            // Check more than the name, which another user could have given to a different file that the JVM has open.
            Path written = find(each -> Files.readSymbolicLink(each).toString().contains(name)
                    && FilePermissions.isOwnerOnly(each) && Files.size(each) == 0);
            Cache.fill(written, content);
            // Reopen it read-only, because Linux cannot execute a file that is open for writing.
            reader = new FileInputStream(written.toFile());
            Path target = Files.readSymbolicLink(written);
            descriptor = find(each -> !each.equals(written) && Files.readSymbolicLink(each).equals(target)
                    && Files.isSameFile(each, written));
            return descriptor;
        }
    }

    /**
     * Finds a descriptor by scanning {@code /proc}, because the JDK does not expose its number. The path is resolved
     * because {@code self} would refer to a different process in the child.
     */
    private static Path find(DirectoryStream.Filter<Path> wanted) throws IOException {
        try (DirectoryStream<Path> all = Files.newDirectoryStream(Path.of("/proc/self/fd").toRealPath())) {
            for (Path each : all) {
                try {
                    if (wanted.accept(each)) {
                        return each;
                    }
                } catch (NoSuchFileException e) {
                    // Another thread closed this descriptor.
                }
            }
        }
        throw new IOException("could not confirm through /proc/self/fd that only this user can modify it");
    }
}
