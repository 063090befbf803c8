"""Snapshots of the native engine's metrics. The first snapshot enables counting."""

from __future__ import annotations

import itertools

from ..engine import METRICS_HOOKS, native_module
from ..errors import JsonObject

#: Prometheus samples, keyed by metric name, type, suffix and labels.
Samples = dict[tuple[str, str, str, tuple[tuple[str, str], ...]], float]


def snapshot() -> JsonObject:
    import json

    figures: JsonObject = json.loads(native_module().metrics())
    METRICS_HOOKS.add(snapshot)  # a forked child may load another copy of the engine
    return figures


def samples_of(figures: JsonObject) -> Samples:
    bounds = [*(str(float(it)) for it in figures["bounds"]), "+Inf"]
    samples: Samples = {}
    for metric in figures["metrics"]:
        name, kind = metric["name"], metric["type"]
        for series in metric["series"]:
            labels = tuple(sorted(series["labels"].items()))
            if kind != "histogram":
                samples[name, kind, "", labels] = series["value"]
                continue
            for at, count in enumerate(itertools.accumulate(series["counts"])):
                samples[name, kind, "_bucket", (*labels, ("le", bounds[at]))] = count
            samples[name, kind, "_count", labels] = sum(series["counts"])
            samples[name, kind, "_sum", labels] = series["sum"]
    return samples
