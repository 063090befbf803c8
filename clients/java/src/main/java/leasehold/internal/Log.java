package leasehold.internal;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Logs on a dedicated thread. If the logger blocks, messages are dropped and no hold is affected. */
public final class Log {
    private final Logger logger;
    private final ThreadSet threads = new ThreadSet();
    private final ExecutorService thread = new ThreadPoolExecutor(0, 1, 10, TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(1000), work -> threads.create("log", work),
            new ThreadPoolExecutor.DiscardPolicy());

    /** Null selects the {@code leasehold} logger. It is looked up lazily, because that initializes logging. */
    public Log(Logger logger) {
        this.logger = logger;
    }

    public void write(Object levelName, String text) {
        Level level = switch (String.valueOf(levelName)) {
            case "error" -> Level.ERROR;
            case "warn" -> Level.WARNING;
            default -> Level.INFO;
        };
        thread.execute(() -> logger().log(level, text));
    }

    public void error(String text, Throwable cause) {
        thread.execute(() -> logger().log(Level.ERROR, text, cause));
    }

    private Logger logger() {
        return logger == null ? System.getLogger("leasehold") : logger;
    }

    /** Waits up to {@code limit} for the queued messages to be logged and the thread to exit. */
    public void close(Duration limit) {
        thread.shutdown();
        threads.join(limit);
    }
}
