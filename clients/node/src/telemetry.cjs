// Exports the native engine's metrics. The application passes in its prom-client or OpenTelemetry
// objects, so the client and its bundles depend on neither.
"use strict";

const { load } = require("./addon.cjs");
const { SCOPE, useTracer } = require("./spans.cjs");

/** @typedef {{ labels: Record<string, string>, value?: number, counts?: number[], sum?: number }} Series */
/** @typedef {{ name: string, help: string, type: keyof typeof POINT_TYPES, series: Series[] }} Metric */
/** @typedef {{ start_ms: number, bounds: number[], metrics: Metric[] }} Snapshot */

/** OpenTelemetry's `DataPointType`, `AggregationTemporality` and `ValueType`. */
const [POINT_TYPES, CUMULATIVE, DOUBLE] = [{ histogram: 0, gauge: 2, counter: 3 }, 1, 1];

/** Marks our metrics in a registry, including those from another copy of this module. */
const OURS = Symbol.for("leasehold.metric");

/** The first snapshot enables metrics for the process. @returns {Snapshot} */
const snapshot = () => JSON.parse(load("`usePrometheus`").metrics());

/** @param {string} name @param {Series} series @param {number[]} bounds @returns {object[]} */
function samples(name, { labels, value, counts, sum }, bounds) {
  if (!counts) return [{ labels, value }];
  let total = 0;
  return [
    ...counts.map((count, index) =>
      ({ metricName: `${name}_bucket`, labels: { ...labels, le: bounds[index] ?? "+Inf" }, value: (total += count) })),
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: total },
  ];
}

/** @param {import("../leasehold-client.mjs").PrometheusRegistry} registry */
function usePrometheus(registry) {
  if (typeof registry?.registerMetric !== "function") throw new TypeError("`usePrometheus` expects `register` from prom-client, or a Registry");
  /** @type {Promise<Snapshot> | undefined} Shared by all metrics in one scrape. */
  let taking;
  for (const { name, help, type } of snapshot().metrics) {
    if (registry.getSingleMetric?.(name)?.[OURS]) continue;
    // A cluster sums its workers' values, which makes no sense for election terms.
    const aggregator = name === "leasehold_term" ? "max" : "sum";
    // Implement the metric interface directly, because Histogram does not accept bucket counts.
    const metric = {
      name, help, type, aggregator, [OURS]: true,
      reset() {},
      async get() {
        const { bounds, metrics } = await (taking ??= Promise.resolve().then(snapshot).finally(() => (taking = undefined)));
        const values = metrics.find((it) => it.name === name)?.series.flatMap((it) => samples(name, it, bounds));
        // An OpenMetrics registry renames its counters.
        return { name: metric.name, help, type, aggregator, values };
      },
    };
    registry.registerMetric(metric);
  }
}

/** @param {number} ms */
const hrTime = (ms) => [Math.floor(ms / 1000), Math.floor(ms % 1000) * 1e6];

/**
 * Builds OpenTelemetry's `MetricData`. Units are omitted, or an exporter could change the names.
 * @param {Snapshot} taken
 */
function metricData({ start_ms, bounds, metrics }) {
  const [startTime, endTime] = [start_ms, Date.now()].map(hrTime);
  return metrics.filter(({ series }) => series.length > 0).map(({ name, help, type, series }) => ({
    descriptor: { name, description: help, unit: "", valueType: DOUBLE },
    aggregationTemporality: CUMULATIVE,
    dataPointType: POINT_TYPES[type],
    isMonotonic: type === "counter",
    dataPoints: series.map(({ labels, value, counts, sum }) => ({
      startTime, endTime, attributes: labels,
      value: counts ? { buckets: { boundaries: bounds, counts }, sum, count: counts.reduce((a, b) => a + b) } : value,
    })),
  }));
}

/** @param {import("../leasehold-client.mjs").TracerProvider} [provider] */
function useOpenTelemetry(provider) {
  if (provider !== undefined) useTracer(provider);
  let scopes = () => [{ scope: SCOPE, metrics: metricData(snapshot()) }];
  try {
    snapshot();
  } catch {
    scopes = () => []; // Without the engine, all clients use gateways, which export the metrics.
  }
  // No resource is needed, because the reader replaces it with its SDK's.
  return { collect: async () => ({ resourceMetrics: { scopeMetrics: scopes() }, errors: [] }) };
}

module.exports = { useOpenTelemetry, usePrometheus };
