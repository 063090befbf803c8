package leasehold.tools;

import java.io.IOException;
import leasehold.internal.Program;

/** A command that unpacks the bundled binary, for use while building a container image. */
public final class Unpack {
    private static final int EXIT_USAGE = 64;

    private Unpack() {
    }

    /** Unpacks the binary where a client with the same environment will look for it, and prints its path. */
    public static void main(String[] arguments) {
        if (arguments.length > 0) {
            System.err.println("leasehold.tools.Unpack takes no arguments. Set LEASEHOLD_CACHE_DIR to choose the"
                    + " directory");
            System.exit(EXIT_USAGE);
        }
        try {
            System.out.println(Program.unpack());
        } catch (IOException e) {
            System.err.println("Could not unpack the leasehold binary: " + e.getMessage());
            System.exit(1);
        }
    }
}
