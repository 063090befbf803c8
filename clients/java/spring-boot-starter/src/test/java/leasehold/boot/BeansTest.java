package leasehold.boot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import leasehold.Leasehold;
import leasehold.internal.Program;
import leasehold.shedlock.LeaseholdLockProvider;
import net.javacrumbs.shedlock.core.LockProvider;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.predicate.RuntimeHintsPredicates;
import org.springframework.beans.factory.aot.AotServices;
import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.core.io.ClassPathResource;
import org.springframework.integration.support.locks.DefaultLockRegistry;
import org.springframework.integration.support.locks.LockRegistry;

/** The beans and the properties. */
class BeansTest {
    @AutoClose
    private final Site site = new Site();

    static class OwnBeans {
        @Bean
        Leasehold ownClient() {
            return Leasehold.open("memory:");
        }

        @Bean
        LockProvider ownProvider() {
            return task -> Optional.empty();
        }

        @Bean
        DefaultLockRegistry ownRegistry() {
            return new DefaultLockRegistry();
        }
    }

    @Test
    void theTestsRunOnTheVersionOfTheProfile() {
        assertThat(SpringBootVersion.getVersion()).isEqualTo(System.getProperty("boot.version"));
    }

    @Test
    void thereIsNoDefaultStore() {
        assertThatThrownBy(() -> site.start(List.of(), "leasehold.store=", "spring.main.lazy-initialization=true"))
                .hasStackTraceContaining("leasehold.store is not set");
    }

    @Test
    void jobRunsAreRecordedUnlessHistoryIsFalse() throws Exception {
        for (String key : List.of("default", "off")) {
            String[] properties = key.equals("off") ? new String[] {"leasehold.history=false"} : new String[0];
            try (var context = site.start(List.of(), properties)) {
                Leasehold client = context.getBean(Leasehold.class);
                client.migrate(key, "v1", hold -> { });
                client.migrate(key, "v2", hold -> { });
                assertThat((List<?>) client.history(key).get("runs")).hasSize(key.equals("off") ? 1 : 2);
            }
        }
    }

    @Test
    void thePropertiesReachTheClient() throws Exception {
        assertThatThrownBy(() -> site.start(List.of(), "leasehold.store=memory:", "leasehold.demand=survives-crash"))
                .hasStackTraceContaining("survives-crash");
        assertThatThrownBy(() -> site.start(List.of(), "leasehold.linger=1h").getBean(Leasehold.class).acquire("a"))
                .hasStackTraceContaining("a linger of 1h");
        Leasehold client = site.start(List.of(), "leasehold.history=true").getBean(Leasehold.class);
        client.acquire("recorded").close();
        assertThat((List<?>) client.history("recorded").get("holds")).hasSize(1);
        assertThat(new ClassPathResource("META-INF/spring-configuration-metadata.json")
                .getContentAsString(StandardCharsets.UTF_8))
                .contains("leasehold.store", "all instances share", "management.health.leasehold.enabled");
    }

    @Test
    void noFormOfADemandIsDroppedSilently(@TempDir Path folder) throws Exception {
        Path yaml = Files.writeString(folder.resolve("list.yaml"), "leasehold.demand: [line, wakes]");
        assertThat(site.start(List.of(), "spring.config.location=" + yaml, "leasehold.demand=overridden",
                "leasehold.own-setting=1").getBean(LeaseholdProperties.class).demand())
                .containsExactly("line", "wakes");
        assertThatThrownBy(() -> site.start(List.of(), "leasehold.store=memory:", "leasehold.demand[0]=survives-crash"))
                .hasStackTraceContaining("survives-crash");
        List<String> warnings = site.warnings();
        site.start(List.of(), "leasehold.demand.survives-crash=true", "leasehold.demands=line");
        assertThat(warnings).hasSize(2).allMatch(line -> line.contains("leasehold.demand"));
    }

    @Test
    void theHintsOfAotHaveTheProgram() {
        RuntimeHints hints = new RuntimeHints();
        AotServices.factories().load(RuntimeHintsRegistrar.class).stream()
                .filter(each -> each.getClass().getPackage() == Locked.class.getPackage())
                .forEach(each -> each.registerHints(hints, getClass().getClassLoader()));
        for (String resource : List.of(Program.RESOURCE, Program.RESOURCE + ".sha256")) {
            assertThat(RuntimeHintsPredicates.resource().forResource(resource)).accepts(hints);
        }
    }

    @Test
    void theAdaptersUseTheClient() throws Exception {
        ConfigurableApplicationContext context = site.start(List.of(), "leasehold.registry-prefix=orders/");
        assertThat(context.getBean(LockProvider.class)).isInstanceOf(LeaseholdLockProvider.class);
        assertThat(context.getBean(LockRegistry.class).executeLocked(42, () -> site.isHeld("orders/42"))).isTrue();
        assertThat(site.isHeld("orders/42")).isFalse();
    }

    @Test
    void theApplicationsOwnBeansWin() {
        ConfigurableApplicationContext context = site.start(List.of(OwnBeans.class), "leasehold.store=");
        assertThat(context.getBeanNamesForType(Leasehold.class)).containsExactly("ownClient");
        assertThat(context.getBeanNamesForType(LockProvider.class)).containsExactly("ownProvider");
        assertThat(context.getBeanNamesForType(LockRegistry.class)).containsExactly("ownRegistry");
    }

    @Test
    void noOptionalLibraryIsNeeded() throws Exception {
        List<URL> needed = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator)) {
            if (Path.of(entry).getFileName().toString().matches("(test-)?classes|(leasehold.*|spring-(aop|beans|boot"
                    + "|boot-autoconfigure|context|core|expression|jcl)|commons-logging|logback-.*|slf4j-api"
                    + "|micrometer-(commons|observation))-\\d.*")) {
                needed.add(Path.of(entry).toUri().toURL());
            }
        }
        Thread thread = Thread.currentThread();
        ClassLoader usual = thread.getContextClassLoader();
        try (var loader = new URLClassLoader(needed.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
            thread.setContextClassLoader(loader);
            Object application = loader.loadClass(Bare.class.getName()).getConstructor().newInstance();
            assertThat(((Callable<?>) application).call()).isEqualTo("bare");
        } finally {
            thread.setContextClassLoader(usual);
        }
    }
}
