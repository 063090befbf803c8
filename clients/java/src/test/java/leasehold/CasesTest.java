package leasehold;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.internal.Json;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/** Runs the cases of all clients directly and through a gateway. See {@code clients/cases/README.md}. */
class CasesTest {
    /** The cases that cannot apply to Java, each with its reason. */
    private static final Map<String, String> LEFT_OUT = Map.of(
            "settings of TLS are not ignored", "the client has no settings of TLS, which are part of the store's URL",
            "an exit in a job counts by its code", "a JVM does not tell its shutdown hooks the exit code",
            "another worker gets a copy of a client", "the threads of a JVM share one client, and none is copied");

    private static final Pattern STEP = Pattern.compile(
            "\\S+ (?:(\\w+) = )?(?:(\\d+) )?(later )?(\\w+)\\.(\\w+)\\((.*?)\\)(?: -> (.+))?");
    private static final Pattern BOUND = Pattern.compile("at (most|least) (\\d+)");

    @TestFactory
    Stream<DynamicTest> cases() throws IOException {
        return tests(false);
    }

    @TestFactory
    Stream<DynamicTest> casesThroughAGateway() throws IOException {
        return tests(true);
    }

    private static Stream<DynamicTest> tests(boolean hasGateway) throws IOException {
        Map<String, List<String>> cases = new LinkedHashMap<>();
        try (Stream<Path> files = Files.list(Path.of("../cases"))) {
            for (Path file : files.filter(path -> path.toString().endsWith(".txt")).sorted().toList()) {
                read(file, cases);
            }
        }
        assertTrue(cases.keySet().containsAll(LEFT_OUT.keySet()), "a case that is left out does not exist");
        cases.keySet().removeIf(name -> name.endsWith("(gateway)") || LEFT_OUT.containsKey(name));
        if (hasGateway) {
            // The child process renews each hold with a request of its own.
            assertNotNull(cases.remove("one request renews many holds"));
        }
        assertFalse(cases.isEmpty());
        return cases.keySet().stream()
                .map(name -> DynamicTest.dynamicTest(name, () -> play(cases.get(name), hasGateway)));
    }

    private static void read(Path file, Map<String, List<String>> cases) throws IOException {
        List<String> steps = null;
        int number = 0;
        for (String line : Files.readAllLines(file)) {
            number++;
            if (line.startsWith(" ")) {
                steps.add(file.getFileName() + ":" + number + ": " + line.trim());
            } else if (!line.isEmpty() && !line.startsWith("#")) {
                steps = new ArrayList<>();
                cases.put(line, steps);
            }
        }
    }

    private static void play(List<String> lines, boolean hasGateway) throws Exception {
        try (Site site = new Site()) {
            Steps steps = new Steps(site);
            if (hasGateway) {
                steps.prepareGateway(String.join("\n", lines));
            } else {
                steps.prepare(String.join("\n", lines));
            }
            Map<String, Long> fences = new HashMap<>();
            for (String line : lines) {
                Matcher step = STEP.matcher(line);
                assertTrue(step.matches(), line);
                String expected = step.group(7) == null ? "" : step.group(7);
                int times = step.group(3) == null ? 0 : step.group(2) == null ? 1 : Integer.parseInt(step.group(2));
                Object result;
                try {
                    result = site.later(() -> steps.run(times, step.group(4), step.group(5), step.group(6)))
                            .end(2 * Site.PATIENCE_MS);
                } catch (Exception | AssertionError e) {
                    if (!isExpected(e, expected)) {
                        throw new AssertionError(line + "\n" + e + "\n" + site.log(), e);
                    }
                    continue;
                }
                assertTrue(fits(result, expected), line + "\n" + result);
                if (result instanceof Hold hold) {
                    long least = fences.getOrDefault(hold.key(), 0L) + (line.contains(".adopt(") ? 0 : 1);
                    assertTrue(hold.fence() >= least, line + "\n" + hold);
                    fences.put(hold.key(), hold.fence());
                }
                steps.name(step.group(1), result);
            }
        }
    }

    private static boolean fits(Object result, String expected) {
        Matcher bound = BOUND.matcher(expected);
        if (bound.matches()) {
            int order = Long.compare((Long) result, Long.parseLong(bound.group(2)));
            return bound.group(1).equals("most") ? order <= 0 : order >= 0;
        }
        return expected.isEmpty() || !Character.isUpperCase(expected.charAt(0)) && isLike(result, Json.parse(expected));
    }

    private static boolean isLike(Object value, Object expected) {
        if (expected instanceof Map<?, ?> fields) {
            return value instanceof Map<?, ?> all
                    && fields.keySet().stream().allMatch(name -> isLike(all.get(name), fields.get(name)));
        }
        if (expected instanceof List<?> items) {
            return value instanceof List<?> all && all.size() == items.size()
                    && IntStream.range(0, all.size()).allMatch(i -> isLike(all.get(i), items.get(i)));
        }
        return expected == null ? value == null : expected.equals(value);
    }

    private static boolean isExpected(Throwable error, String expected) {
        String[] parts = (expected.contains(": ") ? expected : expected + ": ").split(": ", 2);
        boolean hasText = parts[1].equals("no answer") || String.valueOf(error.getMessage()).contains(parts[1]);
        return parts[0].equals(kindOf(error)) && hasText;
    }

    private static String kindOf(Throwable error) {
        if (error instanceof LeaseholdException && error.getClass().isMemberClass()) {
            return error.getClass().getSimpleName();
        }
        if (error instanceof LeaseholdException known) {
            return switch (known.problem()) {
                case "job-failed" -> "JobFailed";
                case "job-missed" -> "JobMissed";
                case "nested" -> "Nested";
                case "deadlock" -> "Deadlock";
                case "child-away", "program", "closed" -> "a fault of the child";
                default -> known instanceof LostException ? "Lost"
                        : known instanceof NotAcquiredException ? "NotAcquired" : "Error";
            };
        }
        return Map.of("InterruptedException", "Cancelled", "IllegalArgumentException", "Mistake",
                "TimeoutException", "TimeoutError").getOrDefault(error.getClass().getSimpleName(), "unknown");
    }
}
