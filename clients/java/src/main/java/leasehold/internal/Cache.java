package leasehold.internal;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;

/** A directory that the bundled binary is unpacked into. See "The packaged program" in docs/pipe.md for the rules. */
public final class Cache {
    private static final String VARIABLE = "LEASEHOLD_CACHE_DIR";

    private final Path folder;
    /** Whether the user configured this directory, and is therefore responsible for its ancestors. */
    private final boolean isNamed;

    /** Opens a stream of the binary's contents. */
    public interface Source {
        InputStream open() throws IOException;
    }

    /** A binary, with its file name and its SHA-256 hash in hex. */
    public record Content(String name, String sha256, Source source) {
    }

    public Cache(Path folder, boolean isNamed) {
        this.folder = folder.toAbsolutePath();
        this.isNamed = isNamed;
    }

    /** Returns the directories to try, in order. {@code named} is the builder's setting, or null. */
    static List<Cache> candidates(Path named) throws IOException {
        if (isChosen(named)) {
            try {
                return List.of(new Cache(named != null ? named : Path.of(variable(VARIABLE)), true));
            } catch (InvalidPathException e) {
                throw new IOException("LEASEHOLD_CACHE_DIR is not a valid path: " + e.getMessage(), e);
            }
        }
        List<Cache> all = new ArrayList<>();
        try {
            Path own = usersCache();
            // For a user without an /etc/passwd entry, the home directory is "?".
            if (own.isAbsolute()) {
                all.add(new Cache(own.resolve(Program.NAME), false));
            }
        } catch (InvalidPathException e) {
            // In the C locale, the JVM cannot represent a home directory with non-ASCII characters.
        }
        all.add(new Cache(Path.of(System.getProperty("java.io.tmpdir"),
                Program.NAME + "-" + FilePermissions.user()), false));
        return all;
    }

    /** Whether the user configured a directory, in which case no other location may be used. */
    static boolean isChosen(Path named) {
        return named != null || !variable(VARIABLE).isEmpty();
    }

    private static Path usersCache() {
        if (Program.PLATFORM.startsWith("windows")) {
            return Path.of(variable("LOCALAPPDATA"));
        }
        Path home = Path.of(variable("HOME").isEmpty() ? System.getProperty("user.home", "") : variable("HOME"));
        if (Program.PLATFORM.startsWith("darwin")) {
            return home.resolve("Library/Caches");
        }
        Path chosen = Path.of(variable("XDG_CACHE_HOME"));
        return chosen.isAbsolute() ? chosen : home.resolve(".cache");
    }

    private static String variable(String name) {
        return System.getenv(name) == null ? "" : System.getenv(name);
    }

    /** Describes an exception, adding the cause for those whose message is only a path. */
    static String reason(IOException e) {
        return e.getMessage() + (e instanceof AccessDeniedException ? ": permission denied"
                : e instanceof NoSuchFileException ? ": no such file or directory" : "");
    }

    /** Returns the binary's path, which no other user can replace. Writes nothing if an intact copy is there. */
    public Path provide(Content content) throws IOException {
        if (!content.sha256().matches("[0-9a-f]{64}")) {
            throw new IOException("the leasehold jar is corrupt: it has no SHA-256 checksum. Download it again");
        }
        Path own = prepareDirectory().resolve(content.sha256());
        create(own, false);
        FilePermissions.checkPrivate(own);
        Path file = own.resolve(content.name());
        if (!isIntact(file, content)) {
            write(file, content);
        }
        return file;
    }

    @Override
    public String toString() {
        return folder.toString();
    }

    /**
     * Creates the directory and returns its path without symbolic links. The binary is started through this path, so
     * changing a link later has no effect.
     */
    private Path prepareDirectory() throws IOException {
        Path reached = folder.getRoot();
        for (int i = 0; i < folder.getNameCount(); i++) {
            Path next = reached.resolve(folder.getName(i));
            boolean isAbove = i < folder.getNameCount() - 1;
            // The XDG specification requires a new ~/.cache to be private.
            create(next, isAbove && !isNamed);
            reached = FilePermissions.resolve(next);
            if (!isNamed || !isAbove) {
                FilePermissions.checkOwner(next);
                for (Path each = reached; each != null; each = isNamed ? null : each.getParent()) {
                    FilePermissions.checkAncestor(each);
                }
            }
        }
        return reached;
    }

    private static void create(Path path, boolean isOwnerOnly) throws IOException {
        if (Files.notExists(path, NOFOLLOW_LINKS)) {
            try {
                FilePermissions.createDirectory(path, isOwnerOnly);
            } catch (FileAlreadyExistsException e) {
                // Created concurrently. The caller checks the directory.
            }
        }
    }

    private static boolean isIntact(Path file, Content content) {
        try {
            FilePermissions.checkPrivate(file);
            if (!Files.isRegularFile(file, NOFOLLOW_LINKS) || !Files.isExecutable(file)) {
                return false;
            }
            // Use java.io streams, which an interrupt does not close, because lock() must be uninterruptible.
            try (InputStream bytes = new FileInputStream(file.toFile())) {
                return copy(bytes, OutputStream.nullOutputStream()).equals(content.sha256());
            }
        } catch (IOException e) {
            return false;
        }
    }

    private static void write(Path file, Content content) throws IOException {
        Path part = Files.createTempFile(file.getParent(), "part-", null);
        try {
            FilePermissions.makeWorldReadable(part);
            fill(part, content);
            Files.move(part, file, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            // Another client may have unpacked it first, and Windows cannot replace a file that is in use.
            if (!isIntact(file, content)) {
                throw e;
            }
        } finally {
            Files.deleteIfExists(part);
        }
    }

    /** Writes the binary into an empty file that already has an executable mode. */
    static void fill(Path file, Content content) throws IOException {
        if (FilePermissions.UNIX && !Files.isExecutable(file)) {
            throw new IOException("files there are not executable. It may be mounted with noexec");
        }
        try (InputStream from = content.source().open(); OutputStream to = new FileOutputStream(file.toFile())) {
            if (!copy(from, to).equals(content.sha256())) {
                throw new IOException("the binary in the jar does not match its SHA-256 checksum. Download the jar"
                        + " again, and make sure that your build copies its resources unchanged");
            }
        }
    }

    /** Copies the stream and returns its SHA-256 hash. */
    private static String copy(InputStream from, OutputStream to) throws IOException {
        try {
            MessageDigest digest = MessageDigest.getInstance("SHA-256");
            from.transferTo(new DigestOutputStream(to, digest));
            return HexFormat.of().formatHex(digest.digest());
        } catch (NoSuchAlgorithmException e) {
            throw new IOException("this JVM does not support SHA-256", e);
        }
    }
}
