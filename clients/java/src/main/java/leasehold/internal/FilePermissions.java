package leasehold.internal;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** Checks file ownership and modes on Unix. On Windows, files inherit their directory's rights and all checks pass. */
final class FilePermissions {
    static final boolean UNIX = FileSystems.getDefault().supportedFileAttributeViews().contains("unix");
    static final Set<PosixFilePermission> OWNER_ONLY = PosixFilePermissions.fromString("rwx------");

    private static final int OTHERS_WRITE = 0022;
    private static final int STICKY = 01000;
    private static final Set<PosixFilePermission> READABLE = PosixFilePermissions.fromString("rwxr-xr-x");
    private static volatile String user;

    private FilePermissions() {
    }

    /** Returns this process's effective user id, or the user name on Windows. */
    static String user() throws IOException {
        if (user == null) {
            user = UNIX ? userId() : System.getProperty("user.name", "");
        }
        return user;
    }

    /** Avoids the JDK's {@code UnixSystem}, which is in an optional module and needs an /etc/passwd entry. */
    private static String userId() throws IOException {
        Path status = Path.of("/proc/self/status");
        if (Files.isReadable(status)) {
            try (InputStream text = new FileInputStream(status.toFile())) {
                for (String line : new String(text.readAllBytes(), ISO_8859_1).split("\n")) {
                    if (line.startsWith("Uid:")) {
                        return line.split("\t")[2];
                    }
                }
            }
        }
        Path probe = Files.createTempFile("owner-", null);
        try {
            return owner(probe);
        } finally {
            Files.delete(probe);
        }
    }

    /** Resolves symbolic links, except on Windows, which may deny listing the ancestors of the user's directory. */
    static Path resolve(Path path) throws IOException {
        return UNIX ? path.toRealPath() : path;
    }

    /**
     * Creates a directory with an explicit mode. The umask must neither make it writable by others, nor lock a
     * container's user out of a directory that root created.
     */
    static void createDirectory(Path path, boolean isOwnerOnly) throws IOException {
        if (!UNIX) {
            Files.createDirectory(path);
            return;
        }
        Files.createDirectory(path, PosixFilePermissions.asFileAttribute(OWNER_ONLY));
        if (!isOwnerOnly) {
            makeWorldReadable(path);
        }
    }

    static void makeWorldReadable(Path path) throws IOException {
        if (UNIX) {
            Files.setPosixFilePermissions(path, READABLE);
        }
    }

    /** Whether the link's target is accessible only to this user. */
    static boolean isOwnerOnly(Path link) throws IOException {
        return Integer.toUnsignedString((Integer) Files.getAttribute(link, "unix:uid")).equals(user())
                && Files.getPosixFilePermissions(link).equals(OWNER_ONLY);
    }

    /** Throws unless the file, directory or link belongs to this user or to root. */
    static void checkOwner(Path path) throws IOException {
        String owner = UNIX ? owner(path) : user();
        if (!owner.equals("0") && !owner.equals(user())) {
            throw new IOException(path + " belongs to the user " + owner + ", who could replace the binary");
        }
    }

    /** Throws if another user can modify the file or directory. */
    static void checkPrivate(Path path) throws IOException {
        if (Files.isSymbolicLink(path)) {
            throw new IOException(path + " is a symbolic link. Delete it");
        }
        check(path, 0);
    }

    /** Throws if another user can replace this user's entries in the directory. */
    static void checkAncestor(Path folder) throws IOException {
        check(folder, STICKY);
    }

    private static void check(Path path, int exemptingBits) throws IOException {
        checkOwner(path);
        int mode = UNIX ? (Integer) Files.getAttribute(path, "unix:mode", NOFOLLOW_LINKS) : 0;
        if ((mode & OTHERS_WRITE) != 0 && (mode & exemptingBits) == 0) {
            throw new IOException(path + " has the mode " + Integer.toOctalString(mode & 07777) + ", so other users"
                    + " could replace the binary. Run `chmod go-w` on it or, if there are no other users, choose a new"
                    + " directory inside it");
        }
    }

    private static String owner(Path path) throws IOException {
        return Integer.toUnsignedString((Integer) Files.getAttribute(path, "unix:uid", NOFOLLOW_LINKS));
    }
}
