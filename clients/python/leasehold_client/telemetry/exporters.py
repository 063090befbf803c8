"""Exports the native engine's metrics to Prometheus and OpenTelemetry."""

from __future__ import annotations

import os
import time
import weakref
from typing import Any

from ..engine import METRICS_HOOKS, native_module
from ..errors import JsonObject, Unsupported
from ..system import WINDOWS
from ..version import __version__
from .snapshots import samples_of, snapshot
from .spans import enable_tracing, optional_module
from .workers import samples_of_workers, shared_folder, start_publisher

REGISTRIES: weakref.WeakSet[Any] = weakref.WeakSet()


def enable_prometheus(registry: Any = None) -> None:
    """Adds this process's metrics to a prometheus_client registry, by default the global one.

    Call this before the first lock. With PROMETHEUS_MULTIPROC_DIR, the metrics cover all workers.
    Raises Unsupported without prometheus_client or the native package. If you use a gateway, it
    exports its clients' metrics instead.
    """
    default = optional_module("prometheus_client", "prometheus").REGISTRY
    has_begun = native_module().works_in()  # if not, a fork may follow, so start no thread
    snapshot()
    if folder := shared_folder():
        if WINDOWS:
            raise Unsupported(
                "PROMETHEUS_MULTIPROC_DIR is not supported on Windows. Unset it and scrape each "
                "process."
            )
        if not os.path.isdir(folder):
            raise ValueError(f"PROMETHEUS_MULTIPROC_DIR is not a directory. Create {folder!r}.")
        METRICS_HOOKS.add(start_publisher)
        if has_begun:
            start_publisher()
    if (registry := default if registry is None else registry) not in REGISTRIES:
        registry.register(PrometheusCollector())
        REGISTRIES.add(registry)


class PrometheusCollector:
    def collect(self) -> list[Any]:
        from prometheus_client import Metric

        figures, folder = snapshot(), shared_folder()
        families = {
            it["name"]: Metric(it["name"].removesuffix("_total"), it["help"], it["type"])
            for it in figures["metrics"]
        }
        samples = samples_of_workers(folder) if folder else samples_of(figures)
        for (name, _, suffix, labels), value in samples.items():
            if name in families:  # another worker may have a newer release
                families[name].add_sample(name + suffix, dict(labels), value)
        return list(families.values())


def enable_opentelemetry(tracer_provider: Any = None) -> Any:
    """Enables tracing, and returns a `MetricProducer` for this process's metrics.

        reader = PeriodicExportingMetricReader(exporter, metric_producers=[enable_opentelemetry()])

    Call this before the first lock. Raises Unsupported without opentelemetry-sdk 1.46 or later, or
    without the native package. If you use a gateway, it exports its clients' metrics instead.
    """
    export = optional_module("opentelemetry.sdk.metrics.export", "opentelemetry")
    if not hasattr(export, "MetricProducer"):
        raise Unsupported(
            "metrics require opentelemetry-sdk 1.46 or later. Upgrade it, or use "
            "`enable_tracing` for spans only."
        )
    from opentelemetry.sdk.util.instrumentation import InstrumentationScope

    class Producer(export.MetricProducer):  # type: ignore[misc,name-defined]
        def produce(self, timeout_millis: float = 10_000) -> list[Any]:
            figures = snapshot()
            metrics = [
                # With a unit, an exporter might change the name.
                export.Metric(it["name"], it["help"], "", metric_data(export, figures, it))
                for it in figures["metrics"]
                if it["series"]
            ]
            scope = InstrumentationScope("leasehold", __version__)
            return [export.ScopeMetrics(scope, metrics, "")] if metrics else []

    snapshot()
    enable_tracing(tracer_provider)
    return Producer()


def metric_data(export: Any, figures: JsonObject, metric: JsonObject) -> Any:
    times = (figures["start_ms"] * 10**6, time.time_ns())
    cumulative, points = export.AggregationTemporality.CUMULATIVE, []
    if metric["type"] == "histogram":
        for it in metric["series"]:
            values = (sum(it["counts"]), it["sum"], it["counts"], figures["bounds"])
            points.append(export.HistogramDataPoint(it["labels"], *times, *values, None, None))
        return export.Histogram(points, cumulative)
    points = [export.NumberDataPoint(it["labels"], *times, it["value"]) for it in metric["series"]]
    is_gauge = metric["type"] == "gauge"
    return export.Gauge(points) if is_gauge else export.Sum(points, cumulative, True)
