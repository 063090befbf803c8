package leasehold;

import static io.opentelemetry.api.common.AttributeKey.longKey;
import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.context.Context;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.metrics.SdkMeterProvider;
import io.opentelemetry.sdk.metrics.data.MetricData;
import io.opentelemetry.sdk.testing.exporter.InMemoryMetricReader;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import leasehold.internal.Metric;
import leasehold.internal.Totals;
import leasehold.micrometer.LeaseholdMetrics;
import leasehold.otel.LeaseholdMetricProducer;
import leasehold.otel.LeaseholdTracing;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** The metrics and the spans in the real libraries. */
class TelemetryTest {
    @AutoClose
    private final Site site = new Site();
    private final PrometheusMeterRegistry prometheus = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);

    @Test
    void prometheusGetsTheDocumentedSeriesOfEachClient() throws Exception {
        CompositeMeterRegistry all = new CompositeMeterRegistry().add(prometheus);
        prometheus.config().commonTags("app.name", "shop");
        prometheus.config().meterFilter(MeterFilter.deny(id -> "denied".equals(id.getTag("store"))));
        for (String name : List.of("a", "b", "denied")) {
            Leasehold client = site.keep(site.builder("memory:").metricKeys("jobs/*").open());
            new LeaseholdMetrics(client, "store", name).bindTo(all);
            new LeaseholdMetrics(client, "store", name).bindTo(prometheus);
            site.keep(client.acquire("jobs/1", Site.LONG));
        }
        awaitSeries("leasehold_acquisitions_total\\{app_name='shop',key='jobs/\\*',outcome='granted',store='a'} 1.0");
        awaitSeries("leasehold_held\\{.*store='b'} 1.0");
        awaitSeries("leasehold_wait_seconds_bucket\\{.*le='300.0'} 1");
        awaitSeries("leasehold_wait_seconds_count\\{.*} 1");
        assertFalse(prometheus.scrape().matches("(?s).*(denied|leasehold_engine).*"));
    }

    @Test
    void aNewChildCountsTheHoldsOfAKilledChild() throws Exception {
        Site.Watched watched = site.watched(site.builder("memory:"));
        Leasehold client = watched.client();
        LeaseholdMetrics metrics = new LeaseholdMetrics(client);
        metrics.bindTo(prometheus);
        client.acquire("released").close();
        client.acquire("a", Site.LONG);
        Hold hold = client.acquire("b", Site.LONG);
        SimpleMeterRegistry other = new SimpleMeterRegistry();
        metrics.bindTo(other);
        Site.until("the first poll", () -> other.find("leasehold.held").gauge() != null);
        Site.signal("KILL", watched.child());
        Site.await(hold.lost());
        client.acquire("c").close();
        awaitSeries("leasehold_losses_total\\{.*} 2.0");
        Counter waits = other.get("leasehold.wait.seconds.count").counter();
        Site.until("the counter goes on", () -> waits.count() == 4);
        awaitSeries("leasehold_acquisitions_total\\{.*} 4.0");
        awaitSeries("leasehold_wait_seconds_count\\{.*} 4");
        awaitSeries("leasehold_held\\{.*} 0.0");
        client.close();
        assertEquals("", prometheus.scrape());
    }

    @Test
    void aLossThatOnlyTheClientNoticesCounts() throws Exception {
        AtomicLong wallClock = new AtomicLong();
        Leasehold client = site.keep(site.builder("memory:").wallClock(wallClock::get).open());
        new LeaseholdMetrics(client).bindTo(prometheus);
        Hold hold = client.acquire("k", Site.LONG);
        wallClock.set(Duration.ofDays(1).toMillis());
        assertThrows(LostException.class, hold::close);
        awaitSeries("leasehold_held\\{.*} 0.0");
        awaitSeries("leasehold_losses_total\\{.*} 1.0");
    }

    @Test
    void countersGoOnOverManyChildrenAndLateAnswers() {
        Totals totals = new Totals();
        List<Metric.Series> one = List.of(new Metric.Series(Map.of(), 1, List.of()));
        List<Double> sums = LongStream.of(1, 1, 3, 2, 3, 4, 5, 6, 7)
                .mapToObj(start -> totals.with(start, List.of(new Metric("n", "", "counter", start, List.of(), one))))
                .map(all -> all.get(0).series().get(0).value()).toList();
        assertEquals(List.of(1.0, 1.0, 2.0, 3.0, 3.0, 4.0, 5.0, 6.0, 7.0), sums);
    }

    @Test
    void aReplacedChildHasNoSeriesAndLosesABrokenHold() throws Exception {
        Site.Watched watched = site.watched(site.builder(site.url()).responseTimeout(Duration.ofSeconds(3)));
        Leasehold client = watched.client();
        new LeaseholdMetrics(client).bindTo(prometheus);
        Hold hold = client.acquire("k", Site.LONG);
        Hold other = client.acquire("other", Site.LONG);
        site.stop(watched.child());
        assertEquals("", prometheus.scrape());
        Site.until("a new child answers", () -> {
            try {
                return client.inspect("k").isLocked();
            } catch (UnavailableException e) {
                return false;
            }
        });
        client.breakLock("k", "a test");
        assertThrows(LostException.class, hold::check);
        assertTrue(other.isHeld());
        awaitSeries("leasehold_losses_total\\{.*} 1.0");
    }

    @Test
    void openTelemetryGetsAllThreeTypes() throws Exception {
        Leasehold client = site.keep(site.builder("memory:").open());
        InMemoryMetricReader reader = InMemoryMetricReader.create();
        site.keep(SdkMeterProvider.builder().registerMetricReader(reader)
                .registerMetricProducer(new LeaseholdMetricProducer(client)).build());
        site.keep(client.acquire("k", Site.LONG));
        Map<String, MetricData> all = reader.collectAllMetrics().stream()
                .collect(Collectors.toMap(MetricData::getName, metric -> metric));
        assertEquals(1, all.get("leasehold_held").getDoubleGaugeData().getPoints().iterator().next().getValue());
        assertTrue(all.get("leasehold_acquisitions_total").getDoubleSumData().isMonotonic());
        assertEquals(1, all.get("leasehold_wait_seconds").getHistogramData().getPoints().iterator().next().getCount());
    }

    @Test
    void eachWaitIsASpanOfItsCaller() throws Exception {
        Leasehold client = site.keep(site.builder("memory:").open());
        InMemorySpanExporter exporter = InMemorySpanExporter.create();
        OpenTelemetrySdk sdk = site.keep(OpenTelemetrySdk.builder().setTracerProvider(
                SdkTracerProvider.builder().addSpanProcessor(SimpleSpanProcessor.create(exporter)).build()).build());
        LeaseholdTracing.enable(client, sdk);
        Span caller = sdk.getTracer("test").spanBuilder("request").startSpan();
        long fence = Context.root().with(caller).wrap(() -> {
            Hold hold = site.keep(client.acquire("k", Site.LONG));
            Site.await(client.acquireAllAsync(List.of("a", "b"), Site.LONG)).close();
            client.tryAcquire("k");
            Site.await(client.tryAcquireAsync("k"));
            client.migrate("job", "v1", run -> { });
            client.migrate("job", "v1", run -> { });
            assertThrows(LeaseholdException.class, () -> client.acquire(""));
            client.acquireAsync("k").close();
            return hold.fence();
        }).call();
        Site.until("all waits end", () -> exporter.getFinishedSpanItems().size() == 8);
        List<SpanData> spans = exporter.getFinishedSpanItems();
        assertEquals(List.of("k granted UNSET", "a granted UNSET", "k refused UNSET", "k refused UNSET",
                "job granted UNSET", "job skipped UNSET", " failed ERROR", "k given_up UNSET"),
                spans.stream().map(span -> text(span, "key") + " " + text(span, "outcome") + " "
                        + span.getStatus().getStatusCode()).toList());
        assertEquals(List.of("invalid"), spans.stream().map(span -> span.getAttributes().get(stringKey("error.type")))
                .filter(type -> type != null).toList());
        assertEquals(String.valueOf(fence), text(spans.get(0), "fence"));
        assertEquals(2, spans.get(1).getAttributes().get(longKey("leasehold.key_count")));
        spans.forEach(span -> assertEquals(caller.getSpanContext(), span.getParentSpanContext()));
    }

    private static String text(SpanData span, String name) {
        return span.getAttributes().get(stringKey("leasehold." + name));
    }

    private void awaitSeries(String pattern) throws Exception {
        Site.until(pattern, () -> prometheus.scrape().replace('"', '\'').lines().anyMatch(one -> one.matches(pattern)));
    }
}
