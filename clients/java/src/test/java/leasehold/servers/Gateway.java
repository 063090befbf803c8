package leasehold.servers;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.net.URI;
import java.util.List;
import leasehold.internal.Threads;

/** A running {@code leasehold serve}. */
public record Gateway(Process process, URI url) implements AutoCloseable {
    /** Starts a gateway on a free port. On Linux, it dies with the calling thread. */
    public static Gateway start(String program, String store, String... flags) throws IOException {
        ProcessBuilder builder = System.getProperty("os.name").equals("Linux")
                ? new ProcessBuilder("setpriv", "--pdeathsig", "KILL") : new ProcessBuilder();
        builder.command().addAll(List.of(program, "serve", "--store", store, "--listen=127.0.0.1:0"));
        builder.command().addAll(List.of(flags));
        Process process = builder.start();
        BufferedReader log = process.errorReader();
        String line = log.lines().filter(it -> it.contains(" at http")).findFirst().orElseThrow();
        Threads.create("test-gateway", () -> discard(log)).start();
        return new Gateway(process, URI.create(line.replaceAll(".* at (http\\S+).*", "$1")));
    }

    private static void discard(BufferedReader log) {
        try {
            log.transferTo(Writer.nullWriter());
        } catch (IOException e) {
            // The gateway was killed.
            return;
        }
    }

    @Override
    public void close() {
        process.destroyForcibly().onExit().join();
    }
}
